/* SPDX-License-Identifier: BSD-3-Clause
 *
 * By libcrypto. Each key has a context of its own, made at its first use: a new nonce for a
 * context costs a fraction of a new key.
 */
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdlib.h>
#include <string.h>

#include "drivers/crypt/crypt.h"
#include "engine/base/assert.h"

struct places {
    const struct crypt_library *library;
    uint32_t count;
    EVP_CIPHER_CTX *place[];
};

/* After crypt_works, libcrypto fails only without memory. No packet may then pass for a protected
 * one: a node ends, and libtorc ends its calls. */
static void need(int done)
{
    if (done != 1)
        base_assert_failed("libcrypto has memory and its algorithms", __FILE__, __LINE__);
}

bool crypt_works(void)
{
    static const uint8_t key[TORC_CRYPT_KEY_BYTES];
    uint8_t hash[TORC_CRYPT_HASH_BYTES];
    unsigned bytes = sizeof hash;
    EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
    (void)ERR_set_mark(); /* the program may use the queue of errors, too */
    const bool works = cipher != NULL &&
                       EVP_EncryptInit_ex(cipher, EVP_aes_128_gcm(), NULL, key, NULL) == 1 &&
                       HMAC(EVP_sha256(), key, sizeof key, key, sizeof key, hash, &bytes) != NULL;
    (void)ERR_pop_to_mark();
    EVP_CIPHER_CTX_free(cipher);
    return works;
}

static void set_key(void *context, uint32_t place, const uint8_t key[TORC_CRYPT_KEY_BYTES])
{
    struct places *places = context;
    EVP_CIPHER_CTX **at = &places->place[place];
    if (*at == NULL) {
        *at = EVP_CIPHER_CTX_new();
        need(*at != NULL && EVP_EncryptInit_ex(*at, EVP_aes_128_gcm(), NULL, NULL, NULL));
    }
    need(EVP_EncryptInit_ex(*at, NULL, NULL, key, NULL));
}

/* Encrypting and decrypting are one in GCM but for which text the tag covers. */
static void start(EVP_CIPHER_CTX *at, int encrypts, const uint8_t *nonce, const void *signed_bytes,
    uint32_t signed_count, uint8_t *text, uint32_t text_bytes)
{
    int done;
    need(EVP_CipherInit_ex(at, NULL, NULL, NULL, nonce, encrypts));
    need(EVP_CipherUpdate(at, NULL, &done, signed_bytes, (int)signed_count));
    if (text_bytes > 0)
        need(EVP_CipherUpdate(at, text, &done, text, (int)text_bytes));
}

static void seal(void *context, uint32_t place, const uint8_t nonce[TORC_CRYPT_NONCE_BYTES],
    const void *signed_bytes, uint32_t signed_count, uint8_t *text, uint32_t text_bytes,
    uint8_t tag[TORC_CRYPT_TAG_BYTES])
{
    EVP_CIPHER_CTX *at = ((struct places *)context)->place[place];
    uint8_t none[TORC_CRYPT_TAG_BYTES];
    int done;
    start(at, 1, nonce, signed_bytes, signed_count, text, text_bytes);
    need(EVP_CipherFinal_ex(at, none, &done));
    need(EVP_CIPHER_CTX_ctrl(at, EVP_CTRL_AEAD_GET_TAG, TORC_CRYPT_TAG_BYTES, tag));
}

static bool open(void *context, uint32_t place, const uint8_t nonce[TORC_CRYPT_NONCE_BYTES],
    const void *signed_bytes, uint32_t signed_count, uint8_t *text, uint32_t text_bytes,
    const uint8_t tag[TORC_CRYPT_TAG_BYTES])
{
    EVP_CIPHER_CTX *at = ((struct places *)context)->place[place];
    uint8_t copy[TORC_CRYPT_TAG_BYTES];
    int done;
    start(at, 0, nonce, signed_bytes, signed_count, text, text_bytes);
    memcpy(copy, tag, sizeof copy); /* the call takes no const */
    need(EVP_CIPHER_CTX_ctrl(at, EVP_CTRL_AEAD_SET_TAG, sizeof copy, copy));
    return EVP_CipherFinal_ex(at, copy, &done) == 1;
}

void crypt_hmac(void *context, const void *key, uint32_t key_bytes, const void *data,
    uint32_t data_bytes, uint8_t result[TORC_CRYPT_HASH_BYTES])
{
    unsigned bytes = TORC_CRYPT_HASH_BYTES;
    (void)context;
    need(HMAC(EVP_sha256(), key, (int)key_bytes, data, data_bytes, result, &bytes) != NULL);
}

static void destroy(void *context)
{
    struct places *places = context;
    for (uint32_t i = 0; i < places->count; i++)
        EVP_CIPHER_CTX_free(places->place[i]); /* overwrites the key */
    free(places);
}

bool crypt_create_libcrypto(struct torc_crypt *crypt, uint32_t places)
{
    static const struct crypt_library library = {"libcrypto", destroy, NULL};
    struct places *made = calloc(1, sizeof *made + places * sizeof(void *));
    if (made == NULL)
        return false;
    made->library = &library;
    made->count = places;
    *crypt = (struct torc_crypt){.context = made,
        .places = places,
        .set_key = set_key,
        .seal = seal,
        .open = open,
        .hmac = crypt_hmac};
    return true;
}
