<?php
// Monolog with the options that Laravel gives it, and then PHP's own error log.
require 'Monolog/autoload.php';

$handler = new Monolog\Handler\StreamHandler('php://stdout');
$handler->setFormatter(new Monolog\Formatter\LineFormatter(null, 'Y-m-d H:i:s', true, true, true));
$log = new Monolog\Logger('production', [$handler]);
function charge() { return new RuntimeException('no card', 0, new LogicException('expired')); }
$log->error('no card', ['exception' => charge()]);
$log->info('last order');
trigger_error('stock is low', E_USER_WARNING);
