import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;

/** Prints a page with each of Java's two clients. */
public class Fetch {
  public static void main(String[] args) throws Exception {
    URI url = URI.create(args[0]);
    System.out.print(HttpClient.newHttpClient().send(HttpRequest.newBuilder(url).build(), HttpResponse.BodyHandlers.ofString()).body());
    url.toURL().openStream().transferTo(System.out);
  }
}
