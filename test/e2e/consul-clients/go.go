// Uses Consul's own client as its locks, semaphores and watchers do.
package main

import (
	"fmt"
	"os"
	"time"

	"github.com/hashicorp/consul/api"
)

func check(what string, err error) {
	if err != nil {
		fmt.Println("FAILED", what+":", err)
		os.Exit(1)
	}
}

func must(what string, ok bool) {
	if !ok {
		fmt.Println("FAILED", what)
		os.Exit(1)
	}
}

// Prints the key's value after each blocking query, and retries after errors.
func follow(kv *api.KV, key string) {
	var index uint64
	for {
		pair, meta, err := kv.Get(key, &api.QueryOptions{WaitIndex: index})
		if err != nil || pair == nil {
			time.Sleep(200 * time.Millisecond)
			continue
		}
		index = meta.LastIndex
		fmt.Println(string(pair.Value))
	}
}

func main() {
	config := api.DefaultConfig()
	config.Address = os.Args[1]
	client, err := api.NewClient(config)
	check("client", err)
	kv := client.KV()
	if len(os.Args) > 2 {
		follow(kv, os.Args[2])
	}
	_, err = kv.Put(&api.KVPair{Key: "go/a", Value: []byte("1"), Flags: 18446744073709551615}, nil)
	check("put", err)
	pair, meta, err := kv.Get("go/a", nil)
	check("get", err)
	must("get", pair != nil && string(pair.Value) == "1" && pair.Flags == 18446744073709551615)
	must("meta", meta.KnownLeader && meta.LastIndex > 0)
	missing, meta, err := kv.Get("go/none", nil)
	check("get missing", err)
	must("missing", missing == nil && meta.LastIndex > 0)
	ok, _, err := kv.CAS(&api.KVPair{Key: "go/a", Value: []byte("2"), ModifyIndex: pair.ModifyIndex}, nil)
	check("cas", err)
	must("cas", ok)
	keys, _, err := kv.Keys("go/", "/", nil)
	check("keys", err)
	must("keys", len(keys) == 1)

	lock, err := client.LockOpts(&api.LockOptions{Key: "go/lock", Value: []byte("me"), SessionTTL: "10s"})
	check("lock options", err)
	lost, err := lock.Lock(nil)
	check("lock", err)
	second, err := client.LockOpts(&api.LockOptions{Key: "go/lock", LockTryOnce: true, LockWaitTime: 100 * time.Millisecond})
	check("second lock options", err)
	taken, err := second.Lock(nil)
	check("second lock", err)
	must("a lock is taken once", taken == nil)
	select {
	case <-lost:
		must("the lock is kept", false)
	case <-time.After(time.Second):
	}
	check("unlock", lock.Unlock())
	check("destroy", lock.Destroy())

	semaphore, err := client.SemaphorePrefix("go/semaphore", 2)
	check("semaphore options", err)
	_, err = semaphore.Acquire(nil)
	check("semaphore", err)
	check("semaphore release", semaphore.Release())

	done, response, _, err := client.Txn().Txn(api.TxnOps{
		{KV: &api.KVTxnOp{Verb: api.KVSet, Key: "go/t", Value: []byte("1")}},
		{KV: &api.KVTxnOp{Verb: api.KVGet, Key: "go/t"}},
		{KV: &api.KVTxnOp{Verb: api.KVCheckNotExists, Key: "go/none"}},
	}, nil)
	check("txn", err)
	must("txn", done && len(response.Results) == 2 && string(response.Results[1].KV.Value) == "1")
	done, response, _, err = client.Txn().Txn(api.TxnOps{{KV: &api.KVTxnOp{Verb: api.KVCheckSession, Key: "go/t", Session: "x"}}}, nil)
	check("failed txn", err)
	must("failed txn", !done && len(response.Errors) == 1 && response.Errors[0].OpIndex == 0)

	event, _, err := client.Event().Fire(&api.UserEvent{Name: "go", Payload: []byte("x")}, nil)
	check("event", err)
	events, meta, err := client.Event().List("go", nil)
	check("events", err)
	must("events", len(events) == 1 && events[0].ID == event && meta.LastIndex == client.Event().IDToIndex(event))

	configuration, err := client.Operator().RaftGetConfiguration(nil)
	check("raft configuration", err)
	must("raft configuration", len(configuration.Servers) > 0)
	autopilot, err := client.Operator().AutopilotGetConfiguration(nil)
	check("autopilot", err)
	set, err := client.Operator().AutopilotCASConfiguration(autopilot, nil)
	check("autopilot cas", err)
	must("autopilot cas", set)
	_, err = client.Operator().AutopilotState(nil)
	check("autopilot state", err)
	_, err = client.Status().Leader()
	check("leader", err)
	fmt.Println("done")
}
