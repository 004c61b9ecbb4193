# SPDX-License-Identifier: BSD-3-Clause
#
# Sidekiq, as lab_backlog runs it.
require 'sidekiq'

Redis.silence_deprecations = true if defined?(Redis) && Redis.respond_to?(:silence_deprecations=)

# Records its number.
class Job
  include Sidekiq::Worker

  def perform(number)
    File.write(ENV.fetch('JOURNAL'), "#{number}\n", mode: 'a')
    sleep 0.05 until File.exist?('go')
  end
end

if Sidekiq.server?
  Sidekiq.logger.level = Logger::WARN
elsif ARGV[0] == 'work'
  exec 'sidekiq', '--concurrency', '5', '--require', File.expand_path(__FILE__)
else
  count, bulk = ARGV.drop(1).map(&:to_i)
  count.times.each_slice(bulk) { |numbers| Sidekiq::Client.push_bulk('class' => Job, 'args' => numbers.zip) }
end
