// Prints the Kafka release that franz-go deduces from a broker's APIs, which is what kcl, kminion and Redpanda Console
// show. Then sends every version of the APIs that the broker rejects, and prints those that franz-go cannot complete.
// Arguments: servers.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// Delegation tokens, members of the quorum, and share and streams groups, which reject an empty request.
var keys = []int16{38, 39, 40, 41, 76, 77, 78, 79, 80, 81, 83, 84, 85, 86, 87, 88, 89, 90, 91, 92, 93, 94}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	servers := kgo.SeedBrokers(strings.Split(os.Args[1], ",")...)
	response, err := send(ctx, kmsg.NewPtrApiVersionsRequest(), servers)
	if err != nil {
		log.Fatal(err)
	}
	advertised := response.(*kmsg.ApiVersionsResponse)
	fmt.Println(kversion.FromApiVersionsResponse(advertised).VersionGuess())
	for _, api := range advertised.ApiKeys {
		for version := api.MinVersion; version <= api.MaxVersion && slices.Contains(keys, api.ApiKey); version++ {
			versions := kversion.Stable()
			versions.SetMaxKeyVersion(api.ApiKey, version)
			if _, err := send(ctx, kmsg.RequestForKey(api.ApiKey), servers, kgo.MaxVersions(versions)); err != nil {
				fmt.Println(kmsg.NameForKey(api.ApiKey), version, err)
			}
		}
	}
}

func send(ctx context.Context, request kmsg.Request, options ...kgo.Opt) (kmsg.Response, error) {
	client, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	if versions, ok := request.(*kmsg.ApiVersionsRequest); ok {
		versions.ClientSoftwareName, versions.ClientSoftwareVersion = "conformance", "1"
	}
	return client.SeedBrokers()[0].Request(ctx, request)
}
