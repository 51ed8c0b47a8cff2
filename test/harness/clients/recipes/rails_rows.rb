# Reads rows through the README's store for PostgreSQL, driven through process-client.ts.
require "json"
require "logger"
require "active_support/all"
Bundler.require

eval File.read("#{__dir__}/../../../../examples/rails/README.md")[/^ROWS = .*/].sub("127.0.0.1:7001", ARGV[1])
SESSIONS = GuardedCacheStore.new(url: "redis://#{ARGV[1]}/1")

def log_in = SESSIONS.write("session", "ada").to_s

def read_session = SESSIONS.read("session")

def store(id, price)
  ROWS.fetch_multi("product/#{id}") { price }
  ROWS.write_multi({ "product/#{id}" => price })
  ROWS.write("product/#{id}", price).to_s
end

def read(id)
  origin = "hit"
  price = ROWS.fetch("product/#{id}") do
    origin = "miss"
    IO.popen([ENV["PSQL"], ENV["DATABASE_URL"], "-XAtc", "SELECT price FROM products WHERE id = #{id}"], &:read).strip
  end
  "#{price} #{origin}"
end

$stdout.sync = true
$stdin.each_line { |line| puts JSON.generate(reply: send(*JSON.parse(line))) }
