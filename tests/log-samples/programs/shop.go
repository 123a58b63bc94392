// Logs through the package log, or through the named handler of slog, and panics.
package main

import (
	"log"
	"log/slog"
	"os"
	"time"
)

func main() {
	switch os.Args[1] {
	case "text":
		slog.SetDefault(slog.New(slog.NewTextHandler(os.Stdout, nil)))
	case "json":
		slog.SetDefault(slog.New(slog.NewJSONHandler(os.Stdout, nil)))
	}
	log.Print("shop opens")
	time.Sleep(3 * time.Second)
	slog.Warn("stock is low", "left", 3)
	time.Sleep(3 * time.Second)
	slog.Error("card declined", "status", 502)
	time.Sleep(3 * time.Second)
	slog.Info("last order")
	// Keeps the order of the two streams, and is too short to tell the crash from a continuation.
	time.Sleep(50 * time.Millisecond)
	var order *struct{ amount int }
	order.amount++
}
