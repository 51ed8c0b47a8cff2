# frozen_string_literal: true

require "active_support"
require "active_support/cache"
require "active_support/cache/redis_cache_store"

# A Redis cache store whose fetch never stores an invalidated value. It needs tgcache.
class GuardedCacheStore < ActiveSupport::Cache::RedisCacheStore
  UNGUARDED_OPTIONS = %i[force race_condition_ttl unless_exist].freeze

  # SCAN can't find the keys that are still being loaded, so refuse their fills first.
  def delete_matched(matcher, options = nil)
    if matcher.is_a?(String)
      prefix = namespace_key(matcher, options)[/\A[^*?\[\\]*/]
      redis.with do |client|
        nodes = client.respond_to?(:nodes) ? client.nodes : [client]
        nodes.each { |node| node.call("TGCACHE", "FENCE", prefix) }
      end
    end
    super
  end

  private

  # fetch calls this after a miss, to run its block and write the result.
  def save_block_result_to_cache(name, *rest, options, &block)
    return super if UNGUARDED_OPTIONS.any? { |option| options[option] }

    key = normalize_key(name, options)
    position = failsafe(:read_entry) { call_for(key, "TGCACHE", "GET", key).first }
    super(name, *rest, options.merge(if_unchanged: position), &block)
  end

  def write_entry(key, entry, **options)
    return super unless options.key?(:if_unchanged)

    # The request's local cache has remembered the miss.
    local_cache&.delete_entry(key)
    position, expires_in = options.values_at(:if_unchanged, :expires_in)
    return false if position.nil?

    format = ActiveSupport::VERSION::MAJOR < 7 ? options.slice(:raw) : options
    payload = serialize_entry(entry, **format)
    ttl = expires_in ? ["PX", (1000 * expires_in.to_f).ceil] : []
    failsafe(:write_entry, returning: false) do
      # tgcache refuses this if the key was written or deleted since that position.
      call_for(key, "SET", key, payload, *ttl, "IFUNCHANGED", position) == "OK"
    end
  end

  def call_for(key, *words)
    redis.with { |client| (client.respond_to?(:node_for) ? client.node_for(key) : client).call(*words) }
  end
end
