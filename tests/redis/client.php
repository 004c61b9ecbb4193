<?php
// SPDX-License-Identifier: BSD-3-Clause
//
// What users of Redis do, with Debian's phpredis. It counts for SECONDS: meanwhile a node may die.
//
// usage: php client.php PORT SECONDS

function check($seen, $expected): void
{
    if ($seen === $expected)
        return;
    fwrite(STDERR, 'phpredis: ' . json_encode($seen) . ', but expected ' . json_encode($expected) . "\n");
    exit(1);
}

// PHP's own sessions, with their lock.
ini_set('session.save_handler', 'redis');
ini_set('session.save_path', "tcp://127.0.0.1:$argv[1]");
ini_set('redis.session.locking_enabled', '1');
for ($visits = 1; $visits <= 3; $visits++) {
    session_id('visitor');
    check(session_start(), true);
    check($_SESSION['visits'] = ($_SESSION['visits'] ?? 0) + 1, $visits);
    check(session_write_close(), true);
}

$store = new Redis();
$store->connect('127.0.0.1', (int)$argv[1], 2, null, 0, 2);
check($store->set('php:page', 'ä', ['ex' => 100]), true);
check($store->get('php:page'), 'ä');
$pipeline = $store->pipeline();
for ($i = 0; $i < 200; $i++)
    $pipeline->incr('php:piped');
check($pipeline->exec(), range(1, 200));
for ($count = 0, $finish = microtime(true) + (float)$argv[2]; microtime(true) < $finish;)
    check($store->incr('php:count'), ++$count);
echo "phpredis: sessions, cache, pipeline; counted to $count\n";
