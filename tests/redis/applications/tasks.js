// SPDX-License-Identifier: BSD-3-Clause
//
// A short task for each application from npm. A task fails with an exception.
//
// usage: node tasks.js TASK PORT     (NODE_PATH names the installed packages)
'use strict';
const assert = require('node:assert/strict');
const {once} = require('node:events');
const url = `redis://127.0.0.1:${process.argv[3]}`;

const ioredis = () => new (require('ioredis'))(url);
const nodeRedis = () => require('redis').createClient({url}).connect();

// Returns the address of a web server that has started.
async function serve(app) {
    const server = app.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return `http://127.0.0.1:${server.address().port}`;
}

const tasks = {
    async 'express-session'() {
        const store = new (require('connect-redis').RedisStore)({client: await nodeRedis()});
        const app = require('express')();
        app.use(require('express-session')({store, secret: 'test', resave: false, saveUninitialized: false}));
        app.get('/', (request, response) => response.json(request.session.visits = (request.session.visits ?? 0) + 1));
        const address = await serve(app);
        const first = await fetch(address);
        assert.equal(await first.json(), 1);
        const headers = {cookie: first.headers.get('set-cookie').split(';')[0]};
        assert.equal(await (await fetch(address, {headers})).json(), 2);
        assert.equal(await (await fetch(address)).json(), 1);
        assert.deepEqual((await store.all()).map((session) => session.visits).sort(), [1, 2]);
        await store.clear();
        assert.equal(await store.length(), 0);
    },

    async 'express-rate-limit'() {
        const client = ioredis();
        const store = new (require('rate-limit-redis').RedisStore)({sendCommand: (...words) => client.call(...words)});
        const app = require('express')();
        app.use(require('express-rate-limit').rateLimit({store, windowMs: 600000, limit: 5}));
        app.get('/', (request, response) => response.send('page'));
        const address = await serve(app);
        const answers = await Promise.all(Array.from({length: 20}, () => fetch(address)));
        assert.deepEqual(answers.map((answer) => answer.status).sort(), [...Array(5).fill(200), ...Array(15).fill(429)]);
    },

    async 'rate-limiter-flexible'() {
        const {RateLimiterRedis} = require('rate-limiter-flexible');
        const limiter = new RateLimiterRedis({storeClient: ioredis(), points: 5, duration: 600});
        const tries = await Promise.allSettled(Array.from({length: 20}, () => limiter.consume('user')));
        assert.equal(tries.filter((one) => one.status === 'fulfilled').length, 5);
        assert.equal((await limiter.get('user')).consumedPoints, 20);
        assert(await limiter.delete('user'));
        await limiter.block('user', 600);
        await assert.rejects(limiter.consume('user'), (refusal) => refusal.msBeforeNext > 0);
    },

    async 'redis-gcra'() {
        const limiter = require('redis-gcra')({redis: ioredis(), burst: 5, rate: 1, period: 600000});
        const tries = await Promise.all(Array.from({length: 20}, () => limiter.limit({key: 'user'})));
        assert.equal(tries.filter((one) => !one.limited).length, 5);
        assert((await limiter.peek({key: 'user'})).limited);
        assert(await limiter.reset({key: 'user'}));
        assert.equal((await limiter.limit({key: 'user'})).limited, false);
    },

    async keyv() {
        const cache = new (require('keyv').Keyv)({store: new (require('@keyv/redis').default)(url), namespace: 'shop'});
        cache.on('error', assert.ifError);
        await cache.setMany(['a', 'b', 'c'].map((key) => ({key, value: {key}, ttl: 600000})));
        assert.deepEqual(await cache.getMany(['a', 'c', 'none']), [{key: 'a'}, {key: 'c'}, undefined]);
        await cache.deleteMany(['a', 'b']);
        assert.deepEqual(await cache.hasMany(['a', 'b', 'c']), [false, false, true]);
        await cache.clear();
        assert.equal(await cache.get('c'), undefined);
    },

    async redlock() {
        const locks = new (require('redlock'))([ioredis()], {retryCount: 0});
        const lock = await locks.lock(['account:1', 'account:2'], 60000);
        await assert.rejects(locks.lock(['account:2', 'account:3'], 60000), {name: 'LockError'});
        await (await lock.extend(60000)).unlock();
        await (await locks.lock(['account:2', 'account:3'], 60000)).unlock();
    },

    // A message reaches the client of another server.
    async 'socket.io'() {
        async function server() {
            const web = require('node:http').createServer();
            const adapter = require('@socket.io/redis-adapter').createAdapter(ioredis(), ioredis());
            const io = new (require('socket.io').Server)(web, {adapter});
            return {io, address: await serve(web)};
        }
        const [one, other] = [await server(), await server()];
        other.io.on('connection', (socket) => socket.join('room'));
        const client = require('socket.io-client')(other.address);
        await once(client, 'connect');
        while (await one.io.of('/').adapter.serverCount() < 2) await new Promise((done) => setTimeout(done, 20));
        assert.equal((await one.io.in('room').fetchSockets()).length, 1);
        const heard = once(client, 'news');
        one.io.to('room').emit('news', {text: 'hello'});
        assert.deepEqual(await heard, [{text: 'hello'}]);
    },
};

tasks[process.argv[2]]().then(() => process.exit(0));
