<?php
// SPDX-License-Identifier: BSD-3-Clause
//
// A short task for each PHP application. A task fails with an exception.
//
// usage: php tasks.php TASK PORT

use Illuminate\Redis\RedisManager;
use Symfony\Component\Cache\Adapter\RedisAdapter;
use Symfony\Component\Cache\Adapter\RedisTagAwareAdapter;

define('PORT', (int) $argv[2]);
set_error_handler(function ($level, $text) {
    if ($level & error_reporting() & ~(E_DEPRECATED | E_USER_DEPRECATED)) {
        throw new ErrorException($text);
    }
});

function same($got, $wanted)
{
    if ($got !== $wanted) {
        throw new Exception(json_encode($got) . ' instead of ' . json_encode($wanted));
    }
}

function connect()
{
    $redis = new Redis();
    $redis->connect('127.0.0.1', PORT);
    return $redis;
}

function php_sessions()
{
    ini_set('session.save_handler', 'redis');
    ini_set('session.save_path', 'tcp://127.0.0.1:' . PORT);
    foreach ([0, 1] as $locks) {
        ini_set('redis.session.locking_enabled', $locks);
        foreach ([1, 2, 3] as $visits) {
            session_id("visitor$locks");
            session_start();
            same($_SESSION['visits'] = ($_SESSION['visits'] ?? 0) + 1, $visits);
            same(connect()->exists("PHPREDIS_SESSION:visitor{$locks}_LOCK"), $locks);
            session_write_close();
        }
        session_start();
        session_destroy();
    }
    same(connect()->keys('*'), []);
}

// Symfony only logs the errors of its cache.
function strict($cache)
{
    $cache->setLogger(new class extends Psr\Log\AbstractLogger {
        public function log($level, $message, array $context = []): void
        {
            if ($level === 'warning') {
                throw new Exception($message, 0, $context['exception'] ?? null);
            }
        }
    });
    return $cache;
}

function symfony_cache()
{
    require 'Symfony/Component/Cache/autoload.php';
    $cache = strict(new RedisAdapter(connect(), 'shop', 600));
    same([$cache->get('page', fn () => 'made'), $cache->get('page', fn () => 'again')], ['made', 'made']);
    foreach ($cache->getItems(['a', 'b']) as $key => $item) {
        $cache->saveDeferred($item->set([$key]));
    }
    same([$cache->commit(), $cache->getItem('b')->get(), $cache->deleteItem('b')], [true, ['b'], true]);
    same([$cache->hasItem('a'), $cache->hasItem('b'), $cache->clear(), $cache->hasItem('a')], [true, false, true, false]);
}

function symfony_cache_tags()
{
    require 'Symfony/Component/Cache/autoload.php';
    $cache = strict(new RedisTagAwareAdapter(connect(), 'shop'));
    foreach (['apple' => ['fruit', 'red'], 'pear' => ['fruit'], 'rose' => ['red'], 'oak' => ['tree']] as $key => $tags) {
        same($cache->save($cache->getItem($key)->set($key)->tag($tags)), true);
    }
    same([$cache->invalidateTags(['fruit']), $cache->deleteItem('oak')], [true, true]);
    same(array_map([$cache, 'hasItem'], ['apple', 'pear', 'rose', 'oak']), [false, false, true, false]);
}

function symfony_lock()
{
    require 'Symfony/Component/Lock/autoload.php';
    $locks = new Symfony\Component\Lock\LockFactory(new Symfony\Component\Lock\Store\RedisStore(connect()));
    [$one, $other, $third] = array_map(fn () => $locks->createLock('report'), [1, 2, 3]);
    same([$one->acquire(), $other->acquire(), $other->acquireRead()], [true, false, false]);
    $one->refresh();
    $one->release();
    same([$other->acquireRead(), $third->acquireRead(), $one->acquire()], [true, true, false]);
}

// With the databases of Laravel's default configuration.
function laravel()
{
    foreach (['Container', 'Events', 'Redis', 'Cache', 'Queue'] as $part) {
        require_once "Illuminate/$part/autoload.php";
    }
    $server = ['host' => '127.0.0.1', 'port' => PORT];
    return new RedisManager(new Illuminate\Container\Container(), 'phpredis',
        ['default' => $server + ['database' => 0], 'cache' => $server + ['database' => 1]]);
}

function laravel_cache()
{
    $redis = laravel();
    $cache = new Illuminate\Cache\Repository(new Illuminate\Cache\RedisStore($redis, 'shop', 'cache'));
    connect()->set('other', 'kept');
    same($cache->putMany(['a' => 'one', 'b' => ['two']], 600), true);
    same($cache->many(['a', 'b', 'none']), ['a' => 'one', 'b' => ['two'], 'none' => null]);
    same([$cache->add('a', 'again', 600), $cache->increment('visits', 2)], [false, 2]);
    $lock = $cache->lock('report', 60);
    same([$lock->get(), $cache->lock('report', 60)->get(), $lock->release()], [true, false, true]);
    $cache->tags(['fruit'])->put('apple', 'red', 600);
    $cache->tags(['tree'])->forever('oak', 'green');
    $cache->tags(['fruit'])->flush();
    same([$cache->tags(['fruit'])->get('apple'), $cache->tags(['tree'])->get('oak')], [null, 'green']);
    same([$cache->flush(), $cache->get('a'), connect()->get('other')], [true, null, 'kept']);
}

function laravel_queue()
{
    $redis = laravel();
    $queue = new Illuminate\Queue\RedisQueue($redis, 'default', null, 90, 1);
    $queue->setContainer(new Illuminate\Container\Container());
    foreach ([1, 2, 3] as $number) {
        $queue->push('Mail@send', $number);
    }
    $queue->later(-1, 'Mail@send', 4);
    $queue->later(600, 'Mail@send', 5);
    same($queue->size(), 5);
    $queue->pop()->release(0);
    for ($finished = []; $job = $queue->pop(); $job->delete()) {
        $finished[$job->payload()['data']] = $job->attempts();
    }
    ksort($finished);
    same($finished, [1 => 2, 2 => 1, 3 => 1, 4 => 1]);
    same([$queue->size(), $queue->clear('default'), $queue->size()], [1, 1, 0]);
}

strtr($argv[1], '-', '_')();
