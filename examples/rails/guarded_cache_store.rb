# frozen_string_literal: true

require "active_support"
require "active_support/cache"
require "active_support/cache/redis_cache_store"

# A Redis cache store whose fetch never stores an invalidated value. It needs tgcache.
class GuardedCacheStore < ActiveSupport::Cache::RedisCacheStore
  UNGUARDED_OPTIONS = %i[force race_condition_ttl unless_exist].freeze
  # This excludes a plain "*", which always needs its fence.
  LEADING_WILDCARD = /\A\*+[^*]/.freeze

  # Lets Rails build the store from its name, which it does after applying the cache format.
  module Lookup
    def lookup_store(store = nil, *parameters)
      store == :guarded_cache_store ? GuardedCacheStore.new(**parameters.extract_options!) : super
    end

    ActiveSupport::Cache.singleton_class.prepend(self)
  end

  # Renews the positions of slow fills, because a busy cluster refuses a position that is too old.
  class Renewer
    INTERVAL_SECONDS = 1

    def initialize
      @lock = Mutex.new
      @renewals = {}
    end

    # Calls `renewal` periodically while the block runs, until it returns nil.
    def during(renewal)
      @lock.synchronize do
        start unless @thread&.alive?
        @renewals[renewal] = true
      end
      yield
    ensure
      forget(renewal)
    end

    private

    # A forked worker inherits neither its parent's thread nor the requests that were loading.
    def start
      @renewals.clear
      @thread = Thread.new { loop { renew_slow_fills } }
      @thread.name = "tgcache-renewal"
      @thread.thread_variable_set(:fork_safe, true) # Otherwise, Puma warns about it when preloading.
    rescue ThreadError => error
      warn "GuardedCacheStore couldn't start the thread that renews slow fills: #{error.message}"
    end

    def renew_slow_fills
      earlier = renewals
      sleep INTERVAL_SECONDS
      (earlier & renewals).each do |renewal|
        forget(renewal) unless renewal.call
      rescue StandardError => error
        warn "GuardedCacheStore couldn't renew a slow fill, and will try again: #{error.inspect}"
      end
    end

    def renewals
      @lock.synchronize { @renewals.keys }
    end

    def forget(renewal)
      @lock.synchronize { @renewals.delete(renewal) }
    end
  end
  RENEWER = Renewer.new

  def initialize(fence_leading_wildcards: true, relayed: false, **options)
    @relayed = relayed
    @fence_leading_wildcards = fence_leading_wildcards
    super(**options)
  end

  # SCAN can't find the keys that are still being loaded, so refuse their fills first.
  def delete_matched(matcher, options = nil)
    if matcher.is_a?(String) && (@fence_leading_wildcards || !LEADING_WILDCARD.match?(matcher.b))
      pattern = namespace_key(matcher, options)
      borrow do |client|
        (client.respond_to?(:nodes) ? client.nodes : [client]).each do |node|
          unwrap(node).call("TGCACHE", "FENCE", full_key(node, pattern).b[/\A[^*?\[\\]*/])
        end
      end
    end
    super
  end

  private

  # fetch calls this after a miss, to run its block and write the result.
  def save_block_result_to_cache(name, *rest, options)
    return super if UNGUARDED_OPTIONS.any? { |option| options[option] }

    key_now = ->(client) { full_key(client, normalize_key(name, options)) }
    key = nil
    position = failsafe(:read_entry) do
      borrow do |client|
        key = key_now.call(client)
        node_for(client, key).call("TGCACHE", "GET", key).first.dup
      end
    end
    guarded = options.merge(if_unchanged: position)
    return super(name, *rest, guarded) if position.nil?

    super(name, *rest, guarded) do |*arguments|
      result, renewed = renewing(key, position.dup) { yield(*arguments) }
      # A namespace that is a Proc may have changed, and a renewal says nothing about another key.
      position.replace(renewed) if renewed != position && failsafe(:write_entry) { borrow(&key_now) } == key
      result
    end
  end

  # Returns the block's result, and the latest position at which the key was known to be unchanged.
  def renewing(key, position, &block)
    renewal = lambda do
      failsafe(:renew_position, returning: true) do
        newer = borrow { |client| node_for(client, key).call("TGCACHE", "UNCHANGED", key, position) }
        position = newer if newer
      end
    end
    [RENEWER.during(renewal, &block), position]
  end

  def write_entry(key, entry, **options)
    return drop_entry(key) if @relayed && !options.key?(:if_unchanged) && !options[:unless_exist]
    return super unless options.key?(:if_unchanged)

    # The request's local cache has remembered the miss.
    local_cache&.delete_entry(key)
    position, expires_in = options.values_at(:if_unchanged, :expires_in)
    return false if position.nil?

    format = ActiveSupport::VERSION::MAJOR < 7 ? options.slice(:raw) : options
    payload = serialize_entry(entry, **format).to_s
    ttl = expires_in ? ["PX", (1000 * expires_in.to_f).ceil] : []
    failsafe(:write_entry, returning: false) do
      borrow do |client|
        key = full_key(client, key)
        # tgcache refuses this if the key was written or deleted since that position.
        send_fill(node_for(client, key), ["SET", key, payload, *ttl, "IFUNCHANGED", position]) == "OK"
      end
    end
  end

  def write_multi_entries(entries, **options)
    @relayed ? entries.each { |key, entry| write_entry(key, entry, **options) } : super
  end

  # A relayed prefix would drop the value. Having it expire also works before a relay has come.
  def drop_entry(key)
    local_cache&.delete_entry(key)
    failsafe(:write_entry, returning: false) do
      borrow do |client|
        key = full_key(client, key)
        node_for(client, key).call("SET", key, "", "PXAT", 1) == "OK"
      end
    end
  end

  # A cluster below level 16 doesn't know RELAYED, and gets an ordinary fill.
  def send_fill(node, words)
    node.call(*words, *("RELAYED" if @relayed))
  rescue Redis::CommandError => error
    raise unless @relayed && error.message.start_with?("ERR syntax error")

    node.call(*words)
  end

  # This must match the stock store, because `with` goes around a Redis::Namespace and `then` doesn't.
  def borrow(&block)
    ActiveSupport.version >= Gem::Version.new("7.1.0") ? redis.then(&block) : redis.with(&block)
  end

  # Redis::Namespace doesn't know tgcache's commands, so we add its prefix and go around it.
  def full_key(client, key)
    return key.to_s unless namespaced?(client)

    namespace = client.namespace
    full_key(client.redis, key && namespace ? "#{namespace}:#{key}" : key)
  end

  def unwrap(client)
    namespaced?(client) ? unwrap(client.redis) : client
  end

  def namespaced?(client)
    defined?(Redis::Namespace) && client.is_a?(Redis::Namespace)
  end

  def node_for(client, key)
    client = unwrap(client)
    client.respond_to?(:node_for) ? client.node_for(key) : client
  end
end
