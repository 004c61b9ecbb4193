// SPDX-License-Identifier: BSD-3-Clause
//
// Repeats the calls that table_random_test.c has recorded with mingo, and compares the results.
//
// usage: node table_mingo.js FILE
"use strict";
const assert = require("node:assert/strict");
const fs = require("node:fs");
const mingo = require("mingo");

const plain = value => JSON.parse(JSON.stringify(value));

// MongoDB defines $all and $in by $eq. mingo's $all passes over scalars, and its $in over whole arrays.
function spelled(query) {
    const terms = Object.entries(query).flatMap(([field, condition]) => {
        if (field.startsWith("$"))
            return {[field]: condition.map(spelled)};
        return Object.entries(condition).map(([name, operand]) => {
            const logical = {$all: "$and", $in: "$or", $nin: "$nor"}[name];
            return logical && operand.some(value => name === "$all" || Array.isArray(value))
                ? {[logical]: operand.map(value => ({[field]: {$eq: value}}))} : {[field]: {[name]: operand}};
        });
    });
    return terms.length ? {$and: terms} : {};
}

// MongoDB refuses what does not fit a document, while mingo ignores it or replaces a null.
function isRefused(document, update) {
    const [[name, fields]] = Object.entries(update);
    let value = document;
    for (const part of Object.keys(fields)[0].split(".")) {
        if (value === null || typeof value !== "object" || (Array.isArray(value) && isNaN(part)))
            return name !== "$unset" && name !== "$pull";
        value = value[part];
        if (value === undefined)
            return false;
    }
    return name === "$inc" ? typeof value !== "number" : name.startsWith("$pu") && !Array.isArray(value);
}

function run(documents, call) {
    const given = JSON.parse(call.document);
    const query = new mingo.Query(spelled(JSON.parse(call.query) ?? {}));
    const matches = documents.filter(document => query.test(document));
    const change = document => {
        mingo.update(document, given);
        return Object.assign(document, plain(document)); // holes in arrays become null
    };
    switch (call.verb) {
    case "insert":
        documents.push(given);
        return given;
    case "updateOne":
        return !matches.length ? null : isRefused(matches[0], given) ? "refused" : change(matches[0]);
    case "update":
        return matches.map(change).length;
    case "deleteOne":
        return matches.length && documents.splice(documents.indexOf(matches[0]), 1).length;
    case "count":
        return matches.length;
    default:
        return mingo.find(plain(matches), {}, Object.fromEntries((call.fields?.split(",") ?? []).map(
            name => name.startsWith("-") ? [name.slice(1), 0] : [name, 1]))).all();
    }
}

const tables = {};
const calls = fs.readFileSync(process.argv[2], "utf8").trim().split("\n").map(line => JSON.parse(line));
for (const call of calls) {
    try {
        assert.deepEqual(call.error ? "refused" : JSON.parse(call.result), plain(run(tables[call.seed] ??= [], call)));
    } catch (error) {
        console.error(`seed ${call.seed}: ${call.verb} ${call.query} ${call.document} ${call.fields}\n${error.message}`);
        process.exit(1);
    }
}
console.log(`${calls.length} calls agree`);
