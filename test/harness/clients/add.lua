-- redis-cli --eval add.lua KEY , NUMBER
return redis.call('INCRBY', KEYS[1], ARGV[1])
