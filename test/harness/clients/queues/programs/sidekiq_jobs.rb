# Jobs of Sidekiq: `sidekiq -r FILE` runs them, and `ruby FILE producer` adds them.
require 'json'
require 'sidekiq'

url = "#{ENV.fetch('REDIS_SCHEME')}://#{ENV.fetch('JOBS_SERVER')}"
Sidekiq.configure_server { |config| config.redis = { url: url } }
Sidekiq.configure_client { |config| config.redis = { url: url } }

class Job
  include Sidekiq::Worker

  def perform(job)
    # Group 0 is that of the worker, with all its processes.
    Process.kill('KILL', 0) if job == 'killing' && first?(job)
    raise 'the first attempt fails' if job.start_with?('failing') && first?(job)

    File.open("#{ENV.fetch('JOBS_DIR')}/done", 'a') { |file| file.write("#{job}\n") }
  end

  private

  def first?(job)
    File.open("#{ENV.fetch('JOBS_DIR')}/#{job}", File::CREAT | File::EXCL | File::WRONLY).close
    true
  rescue Errno::EEXIST
    false
  end
end

if ARGV.first == 'producer'
  $stdout.sync = true
  $stdin.each_line do |line|
    job, = JSON.parse(line)
    answer =
      begin
        job.start_with?('delayed') ? Job.perform_in(0.5, job) : Job.perform_async(job)
        { reply: job }
      rescue StandardError => e
        { error: "#{e.class}: #{e.message.lines.first&.strip}" }
      end
    puts JSON.generate(answer)
  end
end
