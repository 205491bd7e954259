# The Sidekiq side of job_queues.py. The jobs are spread over three queues.
require "sidekiq"
require "sidekiq/cli" if ARGV[0] == "work"

role, port, name, *numbers = ARGV
queues = (0..2).map { |number| "#{name}-#{number}" }
$stdout.sync = true
Redis.silence_deprecations = true if defined?(Redis) # Sidekiq 7 has another client
# A client that gives up during an election may lose the job that it was fetching.
redis = { url: "redis://127.0.0.1:#{port}", network_timeout: 60, size: 50 }
Sidekiq.configure_client { |config| config.redis = redis }
Sidekiq.configure_server { |config| config.redis = redis }
Sidekiq.logger.level = Logger::WARN

class NumberJob
  include Sidekiq::Worker

  def perform(number)
    $stdout.write("done #{number}\n")
  end
end

if role == "work"
  $LOADED_FEATURES << File.expand_path(__FILE__)
  Sidekiq::CLI.instance.parse(["-r", File.expand_path(__FILE__), "-c", numbers[0], *queues.flat_map { |q| ["-q", q] }])
  Sidekiq::CLI.instance.run
else
  first, count, pause = numbers[0].to_i, numbers[1].to_i, numbers[2].to_f
  (first...first + count).each_slice(pause > 0 ? 1 : 50).with_index do |slice, index|
    Sidekiq::Client.push_bulk("class" => NumberJob, "queue" => queues[index % 3], "args" => slice.zip)
    slice.each { |number| $stdout.write("added #{number}\n") }
    sleep pause
  end
end
