// Fetch prints a page with Go's default client, and with one that ignores the proxy variables.
package main

import (
	"io"
	"log"
	"net/http"
	"os"
)

func main() {
	for _, client := range []*http.Client{http.DefaultClient, {Transport: &http.Transport{}}} {
		response, err := client.Get(os.Args[1])
		if err != nil {
			log.Fatal(err)
		}

		_, _ = io.Copy(os.Stdout, response.Body)
	}
}
