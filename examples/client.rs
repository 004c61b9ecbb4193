// SPDX-License-Identifier: BSD-3-Clause
//
// client-rust SEEDS: libtorc from Rust. Writes 1,000 keys at once, and reads one of them.
use std::cell::Cell;
use std::error::Error;
use std::ffi::{c_void, CStr, CString};
use std::os::raw::c_char;

const TIMEOUT_NS: u64 = 30_000_000_000;
const COPIES: u64 = 1; // enum torc_client_flag
const DONE: i32 = 1; // enum torc_outcome

#[repr(C)]
#[derive(Default)]
struct Options {
    defaults: [u64; 8],
    flags: u64,
    reserved: [u64; 2],
}

#[repr(C)]
#[derive(Default)]
struct Ended {
    outcome: i32,
    status: i32,
    version: u64,
    value: usize,
    value_bytes: u32,
    retries: u32,
    stale: bool,
}

type Client = *mut c_void;

#[link(name = "torc")]
extern "C" {
    fn torc_client_create(seeds: *const c_char, options: &Options, client: &mut Client,
        error: *mut c_char, error_bytes: usize) -> i32;
    fn torc_client_put(client: Client, key: *const u8, key_bytes: usize, value: *const u8, value_bytes: usize,
        timeout_ns: u64, callback: extern "C" fn(&Cell<u32>, &Ended), context: &Cell<u32>) -> i32;
    fn torc_get(client: Client, key: *const u8, key_bytes: usize, buffer: *mut u8, capacity: usize,
        timeout_ns: u64, result: &mut Ended) -> i32;
    fn torc_client_poll(client: Client, timeout_ns: u64) -> i32;
    fn torc_client_pending(client: Client) -> u32;
    fn torc_client_close(client: Client);
    fn torc_strerror(code: i32) -> *const c_char;
}

extern "C" fn count(written: &Cell<u32>, result: &Ended) {
    written.set(written.get() + u32::from(result.outcome == DONE));
}

fn check(code: i32) -> Result<(), Box<dyn Error>> {
    if code < 0 {
        return Err(unsafe { CStr::from_ptr(torc_strerror(code)) }.to_string_lossy().into());
    }
    Ok(())
}

fn main() -> Result<(), Box<dyn Error>> {
    let seeds = CString::new(std::env::args().nth(1).ok_or("usage: client-rust SEEDS")?)?;
    let options = Options { flags: COPIES, ..Default::default() };
    let (mut client, mut error) = (std::ptr::null_mut(), [0; 256]);
    let (written, mut buffer, mut result) = (Cell::new(0), [0; 64], Ended::default());
    // The client copies keys and values, and `written` outlives all callbacks.
    unsafe {
        if torc_client_create(seeds.as_ptr(), &options, &mut client, error.as_mut_ptr(), error.len()) != 0 {
            return Err(CStr::from_ptr(error.as_ptr()).to_string_lossy().into());
        }
        for i in 0..1000 {
            let (key, value) = (format!("rust:{i}"), (i * i).to_string());
            check(torc_client_put(client, key.as_ptr(), key.len(), value.as_ptr(), value.len(),
                TIMEOUT_NS, count, &written))?;
        }
        while torc_client_pending(client) > 0 {
            check(torc_client_poll(client, TIMEOUT_NS))?;
        }
        let key = "rust:12";
        check(torc_get(client, key.as_ptr(), key.len(), buffer.as_mut_ptr(), buffer.len(), TIMEOUT_NS, &mut result))?;
        torc_client_close(client);
    }
    let value = String::from_utf8_lossy(&buffer[..result.value_bytes as usize]);
    println!("{} written; rust:12 is {value}", written.get());
    Ok(())
}
