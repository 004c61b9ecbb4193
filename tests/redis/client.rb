# SPDX-License-Identifier: BSD-3-Clause
#
# What users of Redis do, with Debian's redis-rb. It counts for SECONDS: meanwhile a node may die.
#
# usage: ruby client.rb PORT SECONDS
require 'redis'

def check(seen, expected)
  abort "redis-rb: #{seen.inspect}, but expected #{expected.inspect}" unless seen == expected
end

store, other = Array.new(2) { Redis.new(port: ARGV[0].to_i, timeout: 2) }
check store.set('rb:page', 'ä', ex: 100), 'OK'
check other.get('rb:page').b, 'ä'.b
check [store, other].map { |one| one.set('rb:lock', 'me', nx: true, px: 5000) }, [true, false]
check store.pipelined { |pipeline| 200.times { pipeline.incr('rb:piped') } }, (1..200).to_a
check store.watch('rb:piped') { other.incr('rb:piped') && store.multi { |multi| multi.set('rb:piped', 0) } }, nil
check store.scan_each(match: 'rb:*').sort, %w[rb:lock rb:page rb:piped]
finish, count = Time.now + ARGV[1].to_f, 0
check [store, other][count % 2].incr('rb:count'), count += 1 while Time.now < finish
puts "redis-rb: cache, lock, pipeline, WATCH, keys; counted to #{count}"
