# Uses a Rails cache store in one way, without a namespace, as the README configures it.
require "action_controller"
require "action_dispatch/middleware/session/cache_store"
require "rack/attack"
require_relative "../../../../examples/rails/guarded_cache_store"

store, port, use = ARGV
CACHE = Object.const_get(store).new(
  url: "redis://127.0.0.1:#{port}/1", read_timeout: 30, error_handler: ->(exception:, **) { abort exception.inspect }
)

def cache_fragment
  controller = ActionController::Base.new
  controller.cache_store, controller.perform_caching = CACHE, true
  controller.write_fragment(["products/show", 7], "fragment")
end

def log_in
  application = lambda do |env|
    env["rack.session"][:user] = 7
    [200, {}, []]
  end
  sessions = ActionDispatch::Session::CacheStore.new(application, cache: CACHE, key: "_session")
  sessions.call(Rack::MockRequest.env_for("/"))
end

def throttle
  Rack::Attack.cache.store = CACHE
  Rack::Attack.cache.count("views/7", 3600)
end

{
  "fill" => -> { CACHE.fetch("row", expires_in: 600) { "row" } },
  "fill without a TTL" => -> { CACHE.fetch("forever") { "row" } },
  "fragment" => -> { cache_fragment },
  "plain value" => -> { CACHE.fetch_multi("cached/1", "cached/2") { "row" } },
  "session" => -> { log_in },
  "lock" => -> { CACHE.write("lock", "owner", unless_exist: true, expires_in: 600) },
  "rate limit" => -> { throttle },
  "counter that began as a fill" => -> { CACHE.fetch("visits", raw: true) { 0 } && CACHE.increment("visits") },
}.fetch(use).call
puts "{}"
