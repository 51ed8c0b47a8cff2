# frozen_string_literal: true

Gem::Specification.new do |spec|
  spec.name = "tgcache-rails"
  spec.version = "0.16.0"
  spec.summary = "A Rails cache store with tgcache's guarded fills"
  spec.authors = ["The tgcache authors"]
  spec.license = "MIT"
  spec.files = ["guarded_cache_store.rb"]
  spec.require_paths = ["."]
  spec.required_ruby_version = ">= 2.7"
  spec.add_dependency "activesupport", ">= 6.1"
  spec.add_dependency "redis", ">= 4.0.1"
end
