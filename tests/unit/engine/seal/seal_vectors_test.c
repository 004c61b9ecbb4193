/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Published test vectors, for both libraries: the GCM specification (McGrew and Viega, test cases 1
 * to 4) and NIST's CAVP; RFC 4231 (HMAC-SHA-256); RFC 5869 (HKDF).
 */
#include <string.h>

#include "drivers/crypt/crypt.h"
#include "engine/seal/hkdf.h"
#include "tests/harness/group.h"

static uint32_t from_hex(const char *text, uint8_t *bytes)
{
    const uint32_t count = (uint32_t)strlen(text) / 2;
    for (uint32_t i = 0; i < count; i++) {
        unsigned value = 0;
        for (unsigned digit = 0; digit < 2; digit++) {
            const char c = text[2 * i + digit];
            value = value << 4 | (unsigned)(c <= '9' ? c - '0' : c - 'a' + 10);
        }
        bytes[i] = (uint8_t)value;
    }
    return count;
}

static void assert_hex(const uint8_t *bytes, const char *text)
{
    uint8_t expected[128];
    assert_memory_equal(bytes, expected, from_hex(text, expected));
}

#define P60                                                                                        \
    "d9313225f88406e5a55909c5aff5269a86a7a9531534f7da2e4c303d8a318a721c3c0c95956809532fcf0e2449"   \
    "a6b525b16aedf5aa0de657ba637b39"
#define C60                                                                                        \
    "42831ec2217774244b7221b784d0d49ce3aa212f2c02a4e035c17e2329aca12e21d514b25466931c7d8f6a5aac"   \
    "84aa051ba30b396a0aac973d58e091"

static const struct {
    const char *key, *nonce, *signed_bytes, *text, *sealed, *tag;
} gcm[] = {
    {"00000000000000000000000000000000", "000000000000000000000000", "", "", "",
        "58e2fccefa7e3061367f1d57a4e7455a"},
    {"00000000000000000000000000000000", "000000000000000000000000", "",
        "00000000000000000000000000000000", "0388dace60b6a392f328c2b971b2fe78",
        "ab6e47d42cec13bdf53a67b21257bddf"},
    {"feffe9928665731c6d6a8f9467308308", "cafebabefacedbaddecaf888", "", P60 "1aafd255",
        C60 "473f5985", "4d5c2af327cd64a62cf35abd2ba6fab4"},
    {"feffe9928665731c6d6a8f9467308308", "cafebabefacedbaddecaf888",
        "feedfacedeadbeeffeedfacedeadbeefabaddad2", P60, C60, "5bc94fbc3221a5db94fae95ae7121a47"},
    /* CAVP, gcmEncryptExtIV128: no text, 16 signed bytes */
    {"77be63708971c4e240d1cb79e8d77feb", "e0e00f19fed7ba0136a797f3",
        "7a43ec1d9c0a5a78a0b16533a6213cab", "", "", "209fcc8d3675ed938e9c7166709dd946"},
};

static void check_gcm(const struct torc_crypt *crypt)
{
    for (size_t i = 0; i < sizeof gcm / sizeof gcm[0]; i++) {
        uint8_t key[16], nonce[12], covered[32], text[64], tag[16];
        from_hex(gcm[i].key, key);
        from_hex(gcm[i].nonce, nonce);
        const uint32_t covered_bytes = from_hex(gcm[i].signed_bytes, covered);
        const uint32_t bytes = from_hex(gcm[i].text, text);
        crypt->set_key(crypt->context, 3, key);
        crypt->seal(crypt->context, 3, nonce, covered, covered_bytes, text, bytes, tag);
        assert_hex(text, gcm[i].sealed);
        assert_hex(tag, gcm[i].tag);
        assert_true(
            crypt->open(crypt->context, 3, nonce, covered, covered_bytes, text, bytes, tag));
        assert_hex(text, gcm[i].text);
        tag[i] ^= 1;
        assert_false(
            crypt->open(crypt->context, 3, nonce, covered, covered_bytes, text, bytes, tag));
    }
}

static void gcm_by_libcrypto(void **state)
{
    struct torc_crypt crypt;
    (void)state;
    assert_true(crypt_create_libcrypto(&crypt, 4));
    assert_string_equal(crypt_name(&crypt), "libcrypto");
    check_gcm(&crypt);
    crypt_destroy(&crypt);
}

static void gcm_by_libipsec_mb(void **state)
{
    struct torc_crypt crypt;
    (void)state;
    if (!crypt_create_ipsec(&crypt, 4))
        skip();
    assert_string_equal(crypt_name(&crypt), "libipsec-mb");
    check_gcm(&crypt);
    crypt_destroy(&crypt);
}

static void hmac_of_rfc_4231(void **state)
{
    static const uint8_t same[131] = {[0 ... 130] = 0xaa};
    static const uint8_t data[50] = {[0 ... 49] = 0xdd};
    const char *long_key = "Test Using Larger Than Block-Size Key - Hash Key First";
    uint8_t key[20], result[32];
    (void)state;
    memset(key, 0x0b, sizeof key);
    crypt_hmac(NULL, key, sizeof key, "Hi There", 8, result);
    assert_hex(result, "b0344c61d8db38535ca8afceaf0bf12b881dc200c9833da726e9376c2e32cff7");
    crypt_hmac(NULL, "Jefe", 4, "what do ya want for nothing?", 28, result);
    assert_hex(result, "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843");
    crypt_hmac(NULL, same, 20, data, sizeof data, result);
    assert_hex(result, "773ea91e36800e46854db8ebd09181a72959098b3ef8c122d9635514ced565fe");
    crypt_hmac(NULL, same, sizeof same, long_key, (uint32_t)strlen(long_key), result);
    assert_hex(result, "60e431591ee0b67f0d8a26aacbf5b77f8e0bc6213728c5140546040f0ee37f54");
}

static void hkdf_of_rfc_5869(void **state)
{
    static const struct {
        uint8_t secret, secret_bytes, salt, salt_bytes, info, info_bytes, bytes;
        const char *prk, *key;
    } cases[] = {
        {0x0b, 22, 0x00, 13, 0xf0, 10, 42,
            "077709362c2e32df0ddc3f0dc47bba6390b6c73bb50f9c3122ec844ad7c2b3e5",
            "3cb25f25faacd57a90434f64d0362f2a2d2d0a90cf1a5a4c5db02d56ecc4c5bf34007208d5b887185865"},
        {0x00, 80, 0x60, 80, 0xb0, 80, 82,
            "06a6b88c5853361a06104c9ceb35b45cef760014904671014a193f40c15fc244",
            "b11e398dc80327a1c8e7f78c596a49344f012eda2d4efad8a050cc4c19afa97c59045a99cac7827271cb41"
            "c65e590e09da3275600c2f09b8367793a9aca3db71cc30c58179ec3e87c14c01d5c1f3434f1d87"},
        {0x0b, 22, 0x00, 0, 0x00, 0, 42,
            "19ef24a32c717b167f33a91d6f648bdf96596776afdb6377ac434c1c293ccb04",
            "8da4e775a563c18f715f802a063c5a31b8a11f5c5ee1879ec3454e5f3c738d2d9d201395faa4b61a96c8"},
    };
    const struct torc_crypt crypt = {.hmac = crypt_hmac};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint8_t secret[80], salt[80], info[80], prk[32], key[82];
        const bool rising = cases[i].secret_bytes == 80; /* else all of its bytes are the same */
        for (uint8_t at = 0; at < 80; at++) {
            secret[at] = (uint8_t)(cases[i].secret + (rising ? at : 0));
            salt[at] = (uint8_t)(cases[i].salt + at);
            info[at] = (uint8_t)(cases[i].info + at);
        }
        hkdf_extract(&crypt, salt, cases[i].salt_bytes, secret, cases[i].secret_bytes, prk);
        assert_hex(prk, cases[i].prk);
        hkdf_expand(&crypt, prk, info, cases[i].info_bytes, key, cases[i].bytes);
        assert_hex(key, cases[i].key);
    }
}

TEST_GROUP(seal_vectors)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(gcm_by_libcrypto),
        cmocka_unit_test(gcm_by_libipsec_mb),
        cmocka_unit_test(hmac_of_rfc_4231),
        cmocka_unit_test(hkdf_of_rfc_5869),
    };
    return GROUP_RUN(tests);
}
