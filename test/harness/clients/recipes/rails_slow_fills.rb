# Runs slow fills and wildcard deletions on the guarded Rails store, and prints which fills were stored.
require "json"
require "logger"
require "connection_pool"
require "redis-namespace"
require_relative "../../../../examples/rails/guarded_cache_store"

URL = "redis://127.0.0.1:#{ARGV.last}/1"
Kernel.silence_warnings { GuardedCacheStore::Renewer::INTERVAL_SECONDS = 0.02 }
RENEWALS = []
BEFORE_RENEWAL = []

Redis.prepend(Module.new do
  def call(*words)
    if words.first(2) == %w[TGCACHE UNCHANGED]
      BEFORE_RENEWAL.pop&.call
      RENEWALS << words[2]
    end
    super
  end
end)

def connect
  Redis.new(url: URL, timeout: 30)
end

def make_cache(**options)
  GuardedCacheStore.new(url: URL, read_timeout: 30, reconnect_attempts: 1, **options)
end

def wait_until
  3000.times { yield ? return : sleep(0.01) }
  raise "the fill wasn't renewed"
end

# Waits for a renewal to start and finish. The first one that we see may have started earlier.
def wait_for_renewal(key = "report")
  start = RENEWALS.size
  wait_until { RENEWALS.drop(start).count(key) >= 3 }
end

# A shard remembers 1,024 fences.
def outlast_history(*key)
  2.times do
    connect.pipelined { |pipeline| 600.times { |at| pipeline.call("TGCACHE", "FENCE", "other:#{at}") } }
    wait_for_renewal(*key)
  end
end

CACHE = make_cache

def stored?(cache = CACHE, key = "report")
  cache.delete(key)
  result = cache.fetch(key) do
    raise "the block ran on another thread" unless Thread.current == Thread.main

    yield
    "loaded"
  end
  raise "fetch returned #{result.inspect}" unless result == "loaded"

  cache.exist?(key)
end

tenant = "a"
namespaced = ConnectionPool.new { Redis::Namespace.new(:shop, redis: connect) }
stored = {
  "slow" => stored? { outlast_history },
  "deleted just before a renewal" => stored? do
    wait_for_renewal
    BEFORE_RENEWAL << -> { connect.del("report") }
    wait_until { BEFORE_RENEWAL.empty? }
    # Once another fill has been renewed, the thread is done with this one.
    stored?(CACHE, "inner") { wait_for_renewal("inner") }
  end,
  "deleted after a renewal" => stored? do
    wait_for_renewal
    connect.del("report")
  end,
  "after a failed renewal" => stored? do
    BEFORE_RENEWAL << -> { raise Redis::CannotConnectError }
    outlast_history
  end,
  "in a forked worker" => Process.wait2(fork { exit!(stored? { outlast_history }) }).last.success?,
  "in a Redis::Namespace" => stored?(make_cache(redis: namespaced, pool: false)) { outlast_history("shop:report") },
  "deleted in the namespace that the block switched to" => stored?(make_cache(namespace: -> { tenant })) do
    tenant = "b"
    connect.del("b:report")
    wait_for_renewal("a:report")
  end
}
raise "expected one renewal thread" unless Thread.list.count { |thread| thread.name == "tgcache-renewal" } == 1
raise "a finished fill is still being renewed" unless GuardedCacheStore::RENEWER.send(:renewals).empty?

{ "by default" => CACHE, "with the option" => make_cache(fence_leading_wildcards: false) }.each do |name, cache|
  ["*products*", "*", "**", "rep*"].each do |pattern|
    cache.write("products", 1)
    stored["#{pattern} #{name}"] = stored? { cache.delete_matched(pattern) }
    raise "#{pattern} deleted the wrong keys" unless cache.exist?("products") == (pattern == "rep*")
  end
end
puts JSON.generate(stored)
