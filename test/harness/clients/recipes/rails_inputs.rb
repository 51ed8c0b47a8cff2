# Gives one Rails cache store every kind of key, expiry, value and option, and prints the outcomes.
require "json"
require "logger"
require "connection_pool"
require "redis-namespace"
require_relative "../../../../examples/rails/guarded_cache_store"
require "active_support/core_ext/integer/time"

STORE, port = ARGV
URL = "redis://127.0.0.1:#{port}/1"
SERVER = Redis.new(url: URL, timeout: 30)
OUTCOMES = {}
Record = Struct.new(:cache_key, :cache_version)

# Entries contain the time at which they were written.
Time.define_singleton_method(:now) { Time.utc(2100) }

def make_cache(**options)
  Object.const_get(STORE).new(url: URL, read_timeout: 30, **options)
end

def observe(name)
  SERVER.flushdb
  result = yield.inspect
  stored = SERVER.keys.to_h { |key| [key.b.inspect, [SERVER.get(key).b.inspect, (SERVER.ttl(key) / 100.0).round]] }
  OUTCOMES[name] = { result: result, stored: stored }
rescue StandardError => error
  OUTCOMES[name] = { error: error.inspect.scrub }
end

def fill(name, key: "k", value: "v", store: {}, guarded: true, **options)
  cache = nil
  observe(name) do
    cache = make_cache(**store)
    [value, "again"].map { |each| cache.fetch(key, options) { |given| given == key ? each : given } }
  end
  return unless guarded && OUTCOMES[name][:stored]&.any?

  SERVER.flushdb
  cache.fetch(key, options) { SERVER.flushdb && value }
  OUTCOMES[name][:isStale] = SERVER.dbsize > 0
end

def connect
  Redis.new(url: URL, timeout: 30)
end

def namespaced(namespace, redis = connect)
  Redis::Namespace.new(namespace, redis: redis, warning: false)
end

def pooled(&block)
  { redis: ConnectionPool.new(size: 1, &block), pool: false }
end

["", "é *[", "\xff".b, "é".encode("ISO-8859-1"), "k" * 2000, :k, 7, 1.5, nil, true, ["a", [1]], { b: 1, a: 2 },
 Record.new("users/7", "3")].each { |key| fill("key #{key.inspect[0, 40]}", key: key) }
[nil, 600, 600.5, 10.minutes, 1.month, Rational(1201, 2), "600", 0, -1].each do |ttl|
  fill("expires_in #{ttl.inspect}", expires_in: ttl)
end
[nil, false, 1.5, "", "é" * 5000, "\xff".b, { a: [1] }].each do |value|
  fill("value #{value.inspect[0, 20]}", value: value)
  fill("raw value #{value.inspect[0, 20]}", value: value, raw: true)
end
[{ expires_at: Time.now + 600 }, { expire_in: 600 }, { version: 2 }, { namespace: "é" }, { namespace: nil },
 { compress: false }, { compress_threshold: 1 }, { skip_nil: true }].each do |options|
  fill("fetch with #{options}", value: "v" * 2000, store: { namespace: "app" }, **options)
end
[{ force: true }, { unless_exist: true }, { race_condition_ttl: 5, expires_in: 600 }].each do |options|
  fill("fetch with #{options}", guarded: false, **options)
end

connections = {
  "a connection" => { redis: connect },
  "a Proc" => { redis: -> { connect } },
  "a pool" => pooled { connect },
  "a wrapped pool" => { redis: ConnectionPool::Wrapper.new { connect } },
  "pool options" => ActiveSupport.version < Gem::Version.new("7.1") ? { pool_size: 1 } : { pool: { size: 1 } },
  "several URLs" => { url: [URL, URL.sub("//", "//:@")] },
  "a namespace Proc" => { namespace: -> { "app" } },
  "Redis::Namespace" => { redis: namespaced(:shop) },
  "Redis::Namespace around a pool" => { redis: namespaced(:shop, ConnectionPool::Wrapper.new { connect }) },
  "a pool of Redis::Namespace" => pooled { namespaced(:shop) }.merge(namespace: "app"),
  "nested Redis::Namespace" => pooled { namespaced(-> { "é" }, namespaced(:shop)) }
}
connections.each do |name, store|
  fill("store with #{name}", store: store)
  observe("pattern with #{name}") do
    cache = make_cache(**store)
    %w[user/1 post/1].each { |key| cache.write(key, 1) }
    cache.delete_matched("user/*")
    cache.exist?("user/1")
  end
  next unless OUTCOMES["pattern with #{name}"][:result] == "false"

  cache = make_cache(**store)
  cache.fetch("user/2") { "old".tap { cache.delete_matched("user/*") } }
  OUTCOMES["pattern with #{name}"][:isStale] = cache.exist?("user/2")
end
[{ expires_in: 600 }, { compress: false }, { coder: Marshal }, { serializer: :marshal_7_1 }].each do |store|
  fill("store with #{store}", value: "v" * 2000, store: store)
end
fill("store without a coder", store: { coder: nil }, raw: true)

cache = make_cache
["*", "", "[a", "\\a", "\xff*", "é*".encode("ISO-8859-1"), /a/].each do |pattern|
  observe("pattern #{pattern.inspect}") { cache.write("a", 1).tap { cache.delete_matched(pattern) } }
end
observe("options set by the block") { cache.fetch("k") { |_, options| options&.expires_in = 600 } }
observe("block that breaks") { cache.fetch("k") { break 1 } }
observe("block that is a Symbol") { cache.fetch("k", &:upcase) } if ActiveSupport::VERSION::MAJOR < 7
observe("no block") { cache.fetch("k") }
observe("local cache") { cache.with_local_cache { [1, 2].map { |value| cache.fetch("k") { value } } } }
puts JSON.generate(OUTCOMES)
