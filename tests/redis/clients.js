// SPDX-License-Identifier: BSD-3-Clause
//
// What users of Redis do, by the clients that they use.
//
// usage: node clients.js CLIENT PORT SECONDS     (run where npm has installed the client)
//
// Prints one line if all went well. A client counts for SECONDS: meanwhile a node may die. CLIENT may
// also be a library that uses ioredis.
'use strict';
const assert = require('node:assert');
const {createRequire} = require('node:module');
const load = createRequire(`${process.cwd()}/`);
const [name, port, seconds] = [process.argv[2], +process.argv[3], +process.argv[4]];

// Each client behind the same few calls.
const open = {
    async ioredis() {
        const Redis = load('ioredis');
        const client = new Redis(port, '127.0.0.1');
        return {
            do: (...words) => client.call(...words.map(String)),
            pipeline: async (lines) => {
                const pipeline = client.pipeline();
                lines.forEach(([verb, ...words]) => pipeline[verb.toLowerCase()](...words));
                return (await pipeline.exec()).map(([error, answer]) => error ?? answer);
            },
            cache: (key, value, time) => client.set(key, value, 'EX', time),
            read: (key) => client.get(key),
            scan: (match) => client.scanStream({match, count: 20}),
            end: () => client.quit(),
        };
    },
    async redis() {
        const client = load('redis').createClient({url: `redis://127.0.0.1:${port}`});
        client.on('error', () => {});
        await client.connect();
        return {
            do: (...words) => client.sendCommand(words.map(String)),
            pipeline: (lines) => Promise.all(lines.map((words) => client.sendCommand(words.map(String)))),
            cache: (key, value, time) => client.set(key, value, {EX: time}),
            read: (key) => client.get(key),
            scan: (match) => client.scanIterator({MATCH: match, COUNT: 20}),
            end: () => client.close(),
        };
    },
};

async function cache(client) {
    assert.equal(await client.cache('page:1', '<html>ä</html>', 100), 'OK');
    assert.equal(await client.read('page:1'), '<html>ä</html>');
    const left = await client.do('TTL', 'page:1');
    assert(left > 90 && left <= 100);
    assert.equal(await client.read('page:2'), null);
}

async function lock(client, other) {
    assert.equal(await client.do('SET', 'lock', 'me', 'NX', 'PX', 5000), 'OK');
    assert.equal(await other.do('SET', 'lock', 'you', 'NX', 'PX', 5000), null);
    assert.equal(await other.do('DELIFEQ', 'lock', 'you'), 0);
    assert.equal(await client.do('DELIFEQ', 'lock', 'me'), 1);
}

async function pipelines(client) {
    const lines = [];
    for (let i = 0; i < 200; i++)
        lines.push(['SET', `p${i}`, i], ['INCR', `p${i}`], ['GET', `p${i}`]);
    const answers = await client.pipeline(lines);
    for (let i = 0; i < 200; i++)
        assert.deepEqual(answers.slice(3 * i, 3 * i + 3), ['OK', i + 1, String(i + 1)]);
}

// By the loop over SCAN that the client has.
async function list(client) {
    const expected = Array.from({length: 200}, (_, i) => `p${i}`).sort(), found = [];
    for await (const keys of client.scan('p[0-9]*'))
        found.push(...keys);
    assert.deepEqual(found.sort(), expected);
    assert.deepEqual((await client.do('KEYS', 'p[0-9]*')).sort(), expected);
    assert(await client.do('DBSIZE') >= expected.length);
}

// No number may be given twice or be missing, whoever dies.
async function count(clients) {
    const until = Date.now() + seconds * 1000, key = `count:${name}`, seen = new Set();
    let longest = 0, unknown = 0;
    await Promise.all(clients.map(async (client) => {
        while (Date.now() < until) {
            const begun = Date.now();
            try {
                const number = await client.do('INCR', key);
                assert(!seen.has(number), `${number} twice`);
                seen.add(number);
            } catch (error) {
                if (!/^(TRYAGAIN|UNKNOWN)/.test(error.message))
                    throw error;
                unknown += /^UNKNOWN/.test(error.message);
            }
            longest = Math.max(longest, Date.now() - begun);
        }
    }));
    const last = Number(await clients[0].read(key));
    assert(last - seen.size >= 0 && last - seen.size <= unknown, `${seen.size} answers, but the counter is ${last}`);
    return `counted to ${last}, longest call ${longest} ms`;
}

// What express-session asks of its store.
function ask(store, verb, ...words) {
    return new Promise((resolve, reject) =>
        store[verb](...words, (error, answer) => error ? reject(error) : resolve(answer)));
}

// Libraries that work through one of the clients, by commands and scripts of their own.
const libraries = {
    async cluster(client) {
        const cluster = new (load('ioredis').Cluster)([{host: '127.0.0.1', port}]);
        for (let i = 0; i < 50; i++)
            assert.equal(await cluster.set(`slot${i}`, i), 'OK');
        assert.equal(await client.get('slot49'), '49');
        await cluster.quit();
    },
    async redlock(client) {
        const locks = new (load('redlock'))([client], {retryCount: 0});
        const lock = await locks.lock('lock:job', 5000);
        await assert.rejects(locks.lock('lock:job', 5000));
        await (await lock.extend(5000)).unlock();
        await (await locks.lock('lock:job', 5000)).unlock();
    },
    async 'rate-limiter-flexible'(client) {
        const {RateLimiterRedis} = load('rate-limiter-flexible');
        const limiter = new RateLimiterRedis({storeClient: client, points: 3, duration: 100});
        for (let left = 2; left >= 0; left--)
            assert.equal((await limiter.consume('user')).remainingPoints, left);
        await assert.rejects(limiter.consume('user'), (refused) => refused.msBeforeNext > 0);
    },
    async 'connect-redis'(client) {
        const store = new (load('connect-redis').default)({client, prefix: 'session:'});
        const ids = Array.from({length: 300}, (_, i) => `user${i}`).sort();
        await client.set('sessions', 'stays');
        await Promise.all(ids.map((id) => ask(store, 'set', id, {cookie: {}, id})));
        assert.equal(await ask(store, 'length'), ids.length);
        assert.deepEqual((await ask(store, 'ids')).sort(), ids);
        assert.equal((await ask(store, 'all')).length, ids.length);
        await ask(store, 'clear');
        assert.equal(await ask(store, 'length'), 0);
        assert.equal(await client.get('sessions'), 'stays');
    },
};

async function main() {
    if (libraries[name]) {
        const client = new (load('ioredis'))(port, '127.0.0.1');
        await libraries[name](client);
        await client.quit();
        console.log(`${name}: well`);
        return;
    }
    const clients = await Promise.all(Array.from({length: 8}, open[name]));
    await cache(clients[0]);
    await lock(clients[0], clients[1]);
    await pipelines(clients[0]);
    await list(clients[0]);
    const counted = await count(clients);
    await Promise.all(clients.map((client) => client.end()));
    console.log(`${name}: cache, lock, pipelines, keys; ${counted}`);
}

main().then(() => process.exit(0), (error) => {
    console.error(`${name}: ${error.stack}`);
    process.exit(1);
});
