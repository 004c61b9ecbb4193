// SPDX-License-Identifier: BSD-3-Clause
//
// ioredis and node-redis, as lab_sentinel runs them. They know only the first proxy, and learn of the second.
'use strict';
const sentinels = [{host: '127.0.0.1', port: Number(process.argv[3])}];

async function main() {
    const client = process.argv[2] === 'ioredis'
        ? new (require('ioredis'))({name: 'shop', sentinels, failoverDetector: true, lazyConnect: true})
        : require('redis').createSentinel({name: 'shop', sentinelRootNodes: sentinels});
    await client.on('error', () => {}).connect();
    for await (const _ of require('node:readline').createInterface({input: process.stdin})) {
        try {
            await client.set('k', 'v');
            console.log(/tcp_port:(\d+)/.exec(await client.info('server'))[1]);
        } catch (error) {
            console.log(JSON.stringify(error.message));
        }
    }
}

main();
