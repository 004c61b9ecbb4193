# SPDX-License-Identifier: BSD-3-Clause
#
# A short task for each Ruby application. A task fails with an exception.
#
# usage: ruby tasks.rb TASK PORT
require 'active_support'
require 'active_support/cache'
require 'active_support/core_ext'
require 'redis'

def same(got, wanted)
  raise "#{got.inspect} instead of #{wanted.inspect}" unless got == wanted
end

# Rails ignores errors of its cache unless a handler raises them.
def cache
  ActiveSupport::Cache::RedisCacheStore.new(url: "redis://127.0.0.1:#{ARGV[1]}", read_timeout: 10,
                                            error_handler: ->(exception:, **) { raise exception })
end

def rails_cache
  store = cache
  same [store.fetch('page', expires_in: 60) { 'made' }, store.fetch('page') { 'again' }], %w[made made]
  store.write_multi({ 'user:1' => [1], 'user:2' => [2] })
  same store.read_multi('user:1', 'user:2', 'none'), { 'user:1' => [1], 'user:2' => [2] }
  same [store.increment('visits', 2, expires_in: 60), store.decrement('visits')], [2, 1]
  store.delete_matched('user:*')
  same [store.exist?('user:1'), store.exist?('page')], [false, true]
  store.clear
  same store.read('page'), nil
end

def rack_attack
  require 'rack/attack'
  require 'rack/mock'
  Rack::Attack.cache.store = Redis.new(port: ARGV[1].to_i, host: '127.0.0.1')
  Rack::Attack.throttle('pages', limit: 3, period: 2**31) { |request| request.params['user'] }
  Rack::Attack.blocklist('probes') do |request|
    Rack::Attack::Fail2Ban.filter(request.params['user'], maxretry: 2, findtime: 2**31, bantime: 600) do
      request.path == '/hidden'
    end
  end
  web = Rack::MockRequest.new(Rack::Attack.new(->(_) { [200, {}, ['page']] }))
  same Array.new(5) { web.get('/?user=a').status }, [200, 200, 200, 429, 429]
  same ['/', '/hidden', '/hidden', '/'].map { |path| web.get("#{path}?user=b").status }, [200, 403, 403, 403]
end

send ARGV[0].tr('-', '_')
