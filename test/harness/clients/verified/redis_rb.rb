require 'redis'

host, password, mode = ENV.values_at('HOST', 'PASSWORD', 'MODE')
options = { password: password, ssl: true, ssl_params: { ca_file: ENV['CA_FILE'] } }
where = {
  'standalone' => { host: host, port: 7001 },
  'sentinel' => { url: 'rediss://tgcache', sentinels: [{ host: host, port: 7001, **options }] },
  'cluster' => { cluster: ["rediss://#{host}:7001"] }
}
puts Redis.new(**where.fetch(mode), **options).incr('count')
