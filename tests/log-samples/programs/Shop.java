// Logs with the defaults of java.util.logging, and crashes with a cause.

import java.util.logging.Level;
import java.util.logging.Logger;

public class Shop {
  public static void main(String[] arguments) throws InterruptedException {
    Logger log = Logger.getLogger("shop");
    log.info("shop opens");
    Thread.sleep(3000);
    log.warning("stock is low");
    Thread.sleep(3000);
    log.log(Level.SEVERE, "card declined", new IllegalArgumentException("no card"));
    Thread.sleep(3000);
    log.info("last order");
    try {
      Integer.parseInt("seven");
    } catch (NumberFormatException cause) {
      throw new IllegalStateException("no amount", cause);
    }
  }
}
