# Boots a Rails application with one line of configuration, and prints what its cache store was built with.
require "json"
require "logger"
require "tmpdir"
require "rails"
require_relative "../../../../examples/rails/guarded_cache_store"

# Rails applies the cache format while it boots, and a store keeps the format that it was built with.
$is_booting = false
ActiveSupport::Cache::Store.prepend(Module.new do
  attr_reader :was_built_during_boot

  def initialize(...)
    @was_built_during_boot = $is_booting
    super
  end
end)

Dir.mktmpdir do |root|
  application = Class.new(Rails::Application) { def self.name = "Shop::Application" }
  application.configure do
    config.load_defaults Rails::VERSION::STRING.to_f
    config.root, config.eager_load, config.logger, config.secret_key_base = root, false, Logger.new(nil), "test"
    eval ARGV.first
  end
  $is_booting = true
  application.initialize!
  Rails.cache.delete("booted")
  values = [1, 2].map { |value| Rails.cache.fetch("booted") { value } }
  puts JSON.generate(store: Rails.cache.class.name, wasBuiltDuringBoot: Rails.cache.was_built_during_boot, values: values)
end
