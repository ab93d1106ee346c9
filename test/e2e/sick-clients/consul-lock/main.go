// Holds a lock with Consul's own Go client and its default options, and prints each change of its state. It unlocks when
// stdin ends. CONSUL_HTTP_ADDR and CONSUL_HTTP_TOKEN configure the client, and the argument is the key.
package main

import (
	"fmt"
	"io"
	"log"
	"os"

	"github.com/hashicorp/consul/api/v2"
)

func main() {
	lock := must(must(api.NewClient(api.DefaultConfig())).LockKey(os.Args[1]))
	lost := must(lock.Lock(nil))
	fmt.Println("held")
	ended := make(chan int64)
	go func() { ended <- must(io.Copy(io.Discard, os.Stdin)) }()
	select {
	case <-lost:
		fmt.Println("lost")
	case <-ended:
		fmt.Println(must("unlocked", lock.Unlock()))
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
