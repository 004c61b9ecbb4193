# SPDX-License-Identifier: BSD-3-Clause
#
# Sidekiq, as queues.py runs it.
require 'sidekiq'
require 'sidekiq/api'

Redis.silence_deprecations = true
Sidekiq.options[:poll_interval_average] = 0.5

# Reports its number. Those that only fill a batch have none.
class Job
  include Sidekiq::Worker

  def perform(number)
    Sidekiq.redis { |store| store.rpush('finished', number) } if number
  end
end

if Sidekiq.server?
  Sidekiq.logger.level = Logger::WARN
elsif ARGV[0] == 'work'
  exec 'sidekiq', '--concurrency', '5', '--require', File.expand_path(__FILE__)
else
  $stdin.each_line do |line|
    Range.new(*line.split.map(&:to_i), true).each do |number|
      next Sidekiq::Client.push_bulk('class' => Job, 'args' => [[number]] + [[nil]] * 999) if number == 2

      number == 1 ? Job.perform_in(0.1, number) : Job.perform_async(number)
    end
  end
  raise 'jobs have failed' unless Sidekiq::Stats.new.failed.zero?
end
