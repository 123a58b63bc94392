# A Rails application whose action crashes. With FORMATTER, it logs as the production.rb of Rails 7 says, else as that of Rails 8.
require "rails"
require "action_controller/railtie"

class Shop < Rails::Application
  logger = ActiveSupport::Logger.new($stdout)
  logger.formatter = Logger::Formatter.new if ENV["FORMATTER"]
  config.logger = ActiveSupport::TaggedLogging.new(logger)
  config.log_tags = [:request_id]
  config.root = Dir.pwd
  config.eager_load = false
  config.secret_key_base = "shop"
  routes.append { get "/pay" => "pay#show" }
end

class PayController < ActionController::Base
  def show = charge
  def charge = raise(ArgumentError, "no card")
end

Shop.initialize!
Rack::MockRequest.new(Rails.application).get("/pay")
