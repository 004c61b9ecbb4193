// SPDX-License-Identifier: BSD-3-Clause
//
// BullMQ, as lab_backlog runs it. The last tenth of the jobs is delayed, and is due all at once.
'use strict';
const fs = require('node:fs');
const {setTimeout: sleep} = require('node:timers/promises');
const {Queue, Worker} = require('bullmq');
const Redis = require('ioredis');
const connection = new Redis(process.env.REDIS_URL, {maxRetriesPerRequest: null});

async function run(job) {
    fs.appendFileSync(process.env.JOURNAL, `${job.data.number}\n`);
    while (!fs.existsSync('go')) await sleep(50);
}

async function produce(count, bulk) {
    const queue = new Queue('jobs', {connection});
    const jobs = Array.from({length: count}, (_, number) =>
        ({name: 'job', data: {number}, opts: {delay: number < 0.9 * count ? 0 : 1, removeOnComplete: 1000}}));
    while (jobs.length > 0) await queue.addBulk(jobs.splice(0, bulk));
    process.exit(0);
}

if (process.argv[2] === 'work') {
    new Worker('jobs', run, {connection, concurrency: 5, stalledInterval: 5000}).on('error', console.error);
} else {
    produce(...process.argv.slice(3).map(Number));
}
