<?php
// SPDX-License-Identifier: BSD-3-Clause
//
// Symfony Messenger, as lab_backlog runs it. Each worker is a consumer of one group.
require 'Symfony/Component/Messenger/autoload.php';

use Symfony\Component\Messenger\Bridge\Redis\Transport\{Connection, RedisTransport};
use Symfony\Component\Messenger\Handler\HandlersLocator;
use Symfony\Component\Messenger\Middleware\HandleMessageMiddleware;
use Symfony\Component\Messenger\{Envelope, MessageBus, Worker};

class Job
{
    public function __construct(public int $number)
    {
    }
}

function run(Job $job): void
{
    file_put_contents(getenv('JOURNAL'), "$job->number\n", FILE_APPEND);
    while (!file_exists('go')) {
        usleep(50000);
    }
}

$transport = new RedisTransport(
    Connection::fromDsn(getenv('REDIS_URL'), ['consumer' => getenv('JOURNAL'), 'delete_after_ack' => true]));
if ($argv[1] === 'work') {
    $bus = new MessageBus([new HandleMessageMiddleware(new HandlersLocator([Job::class => ['run']]))]);
    (new Worker(['jobs' => $transport], $bus))->run(['sleep' => 100000]);
} else {
    for ($number = 0; $number < (int) $argv[2]; $number++) {
        $transport->send(new Envelope(new Job($number)));
    }
}
