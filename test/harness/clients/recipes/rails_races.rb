# Runs the races of recipes.test.ts on one Rails cache store, and prints the outcomes.
require "json"
require_relative "../../../../examples/rails/guarded_cache_store"

store, port = ARGV
URL = "redis://127.0.0.1:#{port}/1"
options = { url: URL, namespace: "app", read_timeout: 30, error_handler: ->(exception:, **) { abort exception.inspect } }
CACHE, OTHER = Array.new(2) { Object.const_get(store).new(**options) }

def check(actual, expected)
  raise "expected #{expected.inspect}, got #{actual.inspect}" unless expected === actual
end

def race(**options)
  CACHE.redis.with(&:flushdb)
  loaded = CACHE.fetch("user/7", options) do
    yield
    "old"
  end
  check loaded, "old"
  CACHE.fetch("user/7", options) { "new" }
end

races = {
  delete: race(expires_in: 60) { OTHER.delete("user/7") },
  write: race { OTHER.write("user/7", "new") },
  pattern: race { OTHER.delete_matched("user/*") },
  everything: race(namespace: nil) { OTHER.delete_matched("*", namespace: nil) },
  clear: race { OTHER.clear },
  raw: race(raw: true) { OTHER.delete("user/7") },
  nested: race { OTHER.delete("user/7").then { CACHE.fetch("inner") { 1 } } },
  local: CACHE.with_local_cache { race { OTHER.delete("user/7") } }
}

# Everything else must work the same on both stores.
check race { OTHER.delete_matched("post/*") }, "old"
check race(race_condition_ttl: 5, expires_in: 60) { OTHER.delete("user/7") }, "old"
CACHE.with_local_cache do
  [nil, false, "é" * 5000, "\xff".b, { a: [1] }].each_with_index do |value, at|
    check CACHE.fetch(["é", at], expires_in: 60) { value }, value
    check CACHE.fetch(["é", at]) { "missing" }, value
  end
end
check Redis.new(url: URL).ttl("app:é/0"), 1..60
[1, 2].each { |version| CACHE.fetch("versioned", version: version) { version } }
check CACHE.read("versioned", version: 2), 2
CACHE.fetch("forced", force: true) { OTHER.write("forced", 1) && 2 }
check CACHE.read("forced"), 2
CACHE.fetch("skipped", skip_nil: true) { nil }
check CACHE.exist?("skipped"), false
CACHE.fetch_multi("a", "b", &:upcase)
check CACHE.read("b"), "B"
check CACHE.read("pair"), nil
OTHER.delete("pair")
CACHE.write("pair", 1)
check CACHE.read("pair"), 1
puts JSON.generate(races)
