// SPDX-License-Identifier: BSD-3-Clause
//
// BullMQ, as queues.py runs it.
'use strict';
const assert = require('node:assert/strict');
const {Queue, QueueEvents, Worker} = require('bullmq');
const Redis = require('ioredis');
const connect = () => new Redis(process.env.REDIS_URL, {maxRetriesPerRequest: null});

function work() {
    const store = connect();
    new Worker('jobs', async (job) => {
        if (job.data === 2 && job.attemptsMade === 0) throw new Error('the first attempt fails');
        await store.rpush('finished', job.data);
        return job.data;
    }, {connection: connect(), concurrency: 5}).on('error', console.error);
}

async function produce() {
    const queue = new Queue('jobs', {connection: connect()});
    const events = new QueueEvents('jobs', {connection: connect()});
    await events.waitUntilReady();
    for await (const line of require('node:readline').createInterface({input: process.stdin})) {
        const [first, end] = line.split(' ').map(Number);
        let job;
        for (let number = first; number < end; number++) {
            const options = {1: {delay: 100}, 2: {attempts: 2}, 3: {priority: 5}}[number];
            job = await queue.add('job', number, {removeOnComplete: 1000, ...options});
        }
        assert.equal(await job.waitUntilFinished(events, 120000), end - 1);
    }
    assert.equal(await queue.getFailedCount(), 0);
    process.exit(0);
}

process.argv[2] === 'work' ? work() : produce();
