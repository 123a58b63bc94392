// Publishes one event, with retries and failover. Run it with Java 25 or later: java Publish.java

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;

class Publish {
    static final List<String> NODES =
        List.of("http://127.0.0.1:8001", "http://127.0.0.1:8002", "http://127.0.0.1:8003");
    static final HttpClient CLIENT = HttpClient.newHttpClient();
    static final AtomicInteger CURRENT = new AtomicInteger();

    static String publish(String event) throws InterruptedException {
        for (int attempt = 0; attempt < 20; attempt++) {
            int node = CURRENT.get();
            var request = HttpRequest.newBuilder(URI.create(NODES.get(node) + "/publish"))
                .header("content-type", "application/json")
                .timeout(Duration.ofSeconds(15))
                .POST(HttpRequest.BodyPublishers.ofString(event))
                .build();
            try {
                var response = CLIENT.send(request, BodyHandlers.ofString());
                if (response.statusCode() == 200) return response.body();
                if (response.statusCode() < 500 && response.statusCode() != 429)
                    throw new IllegalArgumentException(response.body()); // The event is wrong.
            } catch (IOException noResponse) {
                // Try the next node.
            }
            CURRENT.compareAndSet(node, (node + 1) % NODES.size());
            Thread.sleep(Math.min(100L << attempt, 5_000));
        }
        throw new IllegalStateException("not known whether the event is stored");
    }

    public static void main(String[] arguments) throws InterruptedException {
        System.out.println(publish("""
            {"topic":"orders","event_id":"o-1","payload":{"total":42}}"""));
    }
}
