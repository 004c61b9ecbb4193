// SPDX-License-Identifier: BSD-3-Clause

// client-go SEEDS: libtorc from Go. Writes 1,000 keys at once, and reads one of them.
package main

// #cgo pkg-config: torc
// #include <stdlib.h>
// #include <torc/client.h>
// extern void ended(void *, struct torc_result *);
import "C"

import (
	"fmt"
	"log"
	"os"
	"unsafe"
)

const timeoutNs = 30e9

var written int
var read string

//export ended
func ended(_ unsafe.Pointer, result *C.struct_torc_result) {
	if result.outcome != C.TORC_DONE || result.status != C.TORC_STATUS_OK {
		log.Fatal(C.GoString(C.torc_status_text(C.int(result.status))))
	} else if result.value != nil {
		read = C.GoStringN((*C.char)(result.value), C.int(result.value_bytes))
	} else {
		written++
	}
}

func check(code C.int) {
	if code < 0 {
		log.Fatal(C.GoString(C.torc_strerror(code)))
	}
}

func await(client *C.struct_torc_client) {
	for C.torc_client_pending(client) > 0 {
		check(C.torc_client_poll(client, timeoutNs))
	}
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: client-go SEEDS")
	}
	seeds := C.CString(os.Args[1])
	defer C.free(unsafe.Pointer(seeds))
	// C must keep no pointer to Go's memory, so the client copies keys and values.
	options := C.struct_torc_client_options{flags: C.TORC_CLIENT_COPIES}
	var client *C.struct_torc_client
	var reason [256]C.char
	if C.torc_client_create(seeds, &options, &client, &reason[0], C.size_t(len(reason))) != 0 {
		log.Fatal(C.GoString(&reason[0]))
	}
	defer C.torc_client_close(client)
	callback := C.torc_callback(C.ended)
	for i := 0; i < 1000; i++ {
		key, value := []byte(fmt.Sprint("go:", i)), []byte(fmt.Sprint(i*i))
		check(C.torc_client_put(client, unsafe.Pointer(&key[0]), C.size_t(len(key)),
			unsafe.Pointer(&value[0]), C.size_t(len(value)), timeoutNs, callback, nil))
	}
	await(client)
	key := []byte("go:12")
	check(C.torc_client_get(client, unsafe.Pointer(&key[0]), C.size_t(len(key)), timeoutNs, callback, nil))
	await(client)
	fmt.Printf("%d written; go:12 is %s\n", written, read)
}
