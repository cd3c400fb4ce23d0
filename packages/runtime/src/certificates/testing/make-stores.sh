#!/usr/bin/env bash
# Writes the files in stores/ with OpenSSL 3.0 and the keytool of Java 17. The keys protect nothing.
set -euo pipefail
export LC_ALL=C.UTF-8
cd "$(dirname "$0")" && rm -rf stores && mkdir stores && cd stores

issue() { openssl req -x509 -nodes -days "$2" -subj "/CN=$1" -keyout "$1.key" -out "$1.crt" "${@:3}"; }
ec=(-newkey ec -pkeyopt ec_paramgen_curve:P-256)
leaf=(-CA issuing.crt -CAkey issuing.key -addext basicConstraints=CA:FALSE)
issue root 36500 "${ec[@]}"
issue other 36500 "${ec[@]}"
issue issuing 36400 "${ec[@]}" -CA root.crt -CAkey root.key
issue rsa 36000 -newkey rsa:2048 "${leaf[@]}" -addext subjectAltName=DNS:rsa.example -addext extendedKeyUsage=clientAuth
issue ec 35000 "${ec[@]}" "${leaf[@]}" -addext subjectAltName=DNS:localhost
issue ed25519 35500 -newkey ed25519 "${leaf[@]}" -addext subjectAltName=DNS:ed25519.example
cat root.crt issuing.crt > cas.crt

p12() { openssl pkcs12 -export -in "$2.crt" -inkey "$2.key" -name "$2" -certfile cas.crt -out "$1" -passout "pass:$3" "${@:4}"; }
for name in rsa ec ed25519; do p12 "$name.p12" "$name" secret; done
p12 issuing.p12 issuing secret
p12 rc2.p12 ec pässwört -legacy
p12 rc4.p12 ec secret -legacy -keypbe PBE-SHA1-RC4-128 -certpbe PBE-SHA1-RC2-128 -macalg sha512
p12 no-mac.p12 ec secret -nomac -certpbe NONE
openssl pkcs12 -export -nokeys -in cas.crt -out trust-openssl.p12 -passout pass:secret

pkcs8() { openssl pkcs8 -topk8 -in ec.key -passout pass:secret -provider legacy -provider default -out "$@"; }
pkcs8 md5-des.key -v1 PBE-MD5-DES
pkcs8 sha1-rc2.key -v1 PBE-SHA1-RC2-64
pkcs8 pbes2-des.key -v2 des-cbc
pkcs8 scrypt.key -scrypt
pkcs8 aes.der -v2 aes-256-cbc -outform DER
openssl rsa -in rsa.key -traditional -aes256 -passout pass:secret -out traditional-aes.key
openssl ec -in ec.key -des -passout pass:secret -provider legacy -provider default -out traditional-des.key
openssl crl2pkcs7 -nocrl -certfile cas.crt -certfile ec.crt -out chain.p7b

tool() { keytool -J-XX:TieredStopAtLevel=1 -noprompt "$@"; }
add() { tool -importkeystore -srckeystore "$2.p12" -srcstorepass secret -srcalias "$2" -destkeystore "$1" "${@:3}"; }
trust() { tool -importcert -file "$2.crt" -alias "$2" -keystore "$1" "${@:3}"; }
java8=-J-Dkeystore.pkcs12.legacy
add rsa.jks rsa -deststoretype JKS -deststorepass secret -destkeypass secret
add ed25519.jks ed25519 -deststoretype JKS -deststorepass pässwört -destkeypass schlüssel
tool -genseckey -alias first -keyalg AES -keysize 128 -keystore ec.jceks -storetype JCEKS -storepass secret -keypass secret
add ec.jceks ec -deststoretype JCEKS -deststorepass secret -destkeypass key-secret -J-Djdk.jceks.iterationCount=10000
add java8.p12 rsa -deststorepass secret $java8
for name in issuing rsa ec ed25519; do add aliases.jks "$name" -deststoretype JKS -deststorepass secret -destkeypass secret; done
for name in rsa ec; do add aliases.p12 "$name" -deststorepass secret; done
trust aliases.p12 other -storepass secret
trust rsa.jks other -storepass secret
for name in root other; do trust trust.jks "$name" -storetype JKS -storepass secret; done
trust trust.p12 root -storepass secret
trust trust-java8.p12 root -storepass secret $java8
# The cacerts file of Java 18 and later has this form.
trust trust-open.p12 root -storepass unused -J-Dkeystore.pkcs12.certProtectionAlgorithm=NONE -J-Dkeystore.pkcs12.macAlgorithm=NONE
rm root.key other.key issuing.key issuing.p12 cas.crt
