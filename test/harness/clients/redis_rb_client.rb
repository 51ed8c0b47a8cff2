# A redis-rb client that a test drives: one JSON array a line in, one JSON object a line out.
# Arguments: the mode (cluster, sentinel) and the addresses of the nodes.
require 'json'
require 'redis'

mode = ARGV.shift
nodes = ARGV.map { |address| address.split(':') }.map { |host, port| { host: host, port: port.to_i } }
client =
  if mode == 'cluster'
    Redis.new(cluster: nodes, timeout: 3)
  else
    Redis.new(host: 'tgcache', sentinels: nodes, role: :master, timeout: 3)
  end
$stdout.sync = true

$stdin.each_line do |line|
  answer =
    begin
      { reply: client.call(*JSON.parse(line)) }
    rescue StandardError => e
      # The first line says it; others hold where it happened.
      { error: "#{e.class}: #{e.message.lines.first&.strip}" }
    end
  puts JSON.generate(answer)
end
