// Publishes one event, with retries and failover. Run it with Go 1.27 or later: go run publish.go

package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

var nodes = []string{"http://127.0.0.1:8001", "http://127.0.0.1:8002", "http://127.0.0.1:8003"}
var client = http.Client{Timeout: 15 * time.Second}
var current atomic.Int32

func publish(event string) (string, error) {
	for attempt := range 20 {
		node := current.Load()
		response, err := client.Post(nodes[node]+"/publish", "application/json", strings.NewReader(event))
		if err == nil {
			body, err := io.ReadAll(response.Body)
			response.Body.Close()
			if response.StatusCode == 200 && err == nil {
				return string(body), nil
			}
			if response.StatusCode >= 400 && response.StatusCode < 500 && response.StatusCode != 429 {
				return "", errors.New(string(body)) // The event is wrong.
			}
		}
		current.CompareAndSwap(node, (node+1)%int32(len(nodes)))
		time.Sleep(min(100*time.Millisecond<<attempt, 5*time.Second))
	}
	return "", errors.New("not known whether the event is stored")
}

func main() {
	response, err := publish(`{"topic":"orders","event_id":"o-1","payload":{"total":42}}`)
	if err != nil {
		panic(err)
	}
	fmt.Println(response)
}
