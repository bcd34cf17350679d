package proxylist

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// The column names that are recognized for each field of a proxy, in order of preference. They are written without
// separators, so "ipaddress" also matches "ip_address".
var (
	hostColumns = strings.Fields(`host hostname entrypoint endpoint ip ipaddress address server proxy url hostport ipport addr ipaddr
		adresse ipadresse adresseip hôte serveur servidor dirección direcciónip endereço indirizzo хост адрес ipадрес сервер прокси
		主机 地址 ip地址 服务器 代理 ホスト ipアドレス 호스트`)
	portColumns      = strings.Fields(`port portnumber httpport porthttp portshttp ports portrange puerto porta poort порт 端口 ポート 포트`)
	socksPortColumns = strings.Fields(`socks5port socksport portsocks5 portsocks portssocks5`)
	userColumns      = strings.Fields(`username user login usr userid authuser benutzer benutzername nutzer utilisateur nomdutilisateur identifiant
		usuario usuário utente gebruiker gebruikersnaam użytkownik uzytkownik kullanıcı kullanici kullanıcıadı kullaniciadi
		логин пользователь имяпользователя 用户名 用户 账号 ユーザー名 ユーザー 사용자 아이디`)
	passwordColumns = strings.Fields(`password pass passwd pwd pw authpass kennwort passwort motdepasse mdp contraseña contrasena clave senha
		wachtwoord hasło haslo heslo lösenord salasana losenord şifre sifre parola пароль 密码 密碼 パスワード 비밀번호`)
	schemeColumns = strings.Fields(`scheme protocol protocols proto protokoll protocole protocolo протокол 协议`)

	// wellKnownColumn matches the names, without separators, of the columns that become attributes unasked. It matches
	// whole names, because a familiar word proves nothing: change_ip and session_id hold a vendor's keys.
	wellKnownColumn = regexp.MustCompile(`^(proxy|ip|ipdata|exit|geo|geolocation|location)?(` + strings.Join(strings.Fields(`
		(country|region|state|continent|city|zip|postal)(code|name|iso|isocode)? cc location geo timezone latitude longitude lat lon
		asn?(number|name|org)? isp org organization carrier provider vendor network datacenter zone subnet
		type kind category tier plan group tags? anonymity(level)? anonymous rotating version google https? ssl socks[45]
		latency ping speed timeout responsetime uptime score valid alive active status working
		(last)?(checked|seen|verification) (created|updated|expires|expiry|expiration)(at|date)?
		land stadt typ pays ville país pais ciudad cidade tipo страна город тип 国家 城市 类型`), "|") + `)$`)

	// descriptiveWords are words that mark a column as descriptive, meaning that it does not hold a login.
	descriptiveWords = strings.Fields(`country city region state continent location geo zip postal timezone latitude longitude lat lon
		asn isp org organization carrier provider vendor network datacenter zone subnet ip port type kind category tier plan group tag tags label id
		anonymity anonymous level latency ping speed timeout time uptime score percent count valid alive active status working verification
		checked created updated expires expiry expiration date seen google http https ssl socks4 socks5 version rotating
		land stadt typ pays ville país pais ciudad cidade tipo страна город тип 国家 城市 类型`)
	credentialWords = []string{"pass", "pasw", "psw", "pwd", "secret", "token", "key", "auth", "credential"}

	camelHump = regexp.MustCompile(`([a-z])([A-Z])`)
	compact   = strings.NewReplacer("_", "", "-", "")
)

// columnName turns "Country Code" into "country_code".
func columnName(cell string) string { return strings.Join(words(cell, "-"), "_") }

// words splits s into lower-case words of letters, digits and the extra characters.
func words(s, extra string) []string {
	return strings.FieldsFunc(strings.ToLower(s), func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune(extra, r)
	})
}

// findColumn returns the index of the column name that matches one of the aliases, or -1. A name may have the
// extra prefix "proxy", as in "proxy_host". If several columns match, the earliest alias wins.
func findColumn(names, aliases []string) int {
	column, rank := -1, len(aliases)
	for i, name := range names {
		name = compact.Replace(name)
		if r := slices.IndexFunc(aliases[:rank], func(a string) bool { return a == name || a == strings.TrimPrefix(name, "proxy") }); r >= 0 {
			column, rank = i, r
		}
	}
	return column
}

// A grant is the reason why a column may become an attribute of the proxy: metadata, such as its country, that every
// API client can see.
type grant int

const (
	noGrant grant = iota
	wellKnown
	namedByFormat
)

func grantOf(heading string) grant {
	if wellKnownColumn.MatchString(compact.Replace(columnName(heading))) {
		return wellKnown
	}

	return noGrant
}

// A kind says whether a column's heading suggests a credential. The address, scheme and login columns never become
// attributes, so their kind is `ignored`.
type kind int

const (
	unrecognized kind = iota
	descriptive
	confidential
	ignored
)

func kindOf(heading string) kind {
	name := words(camelHump.ReplaceAllString(heading, "$1 $2"), "")
	// Ignore trailing digits, so that a numbered heading such as "Clave2" (Spanish for password) still matches.
	isPassword := func(word string) bool {
		word = strings.TrimRight(word, "0123456789")
		return word == "pin" || word == "otp" || slices.Contains(passwordColumns, word)
	}
	among := func(list []string) bool {
		return slices.ContainsFunc(name, func(word string) bool { return slices.Contains(list, word) })
	}
	joined := strings.Join(name, "")
	switch {
	case slices.ContainsFunc(name, isPassword) || slices.ContainsFunc(credentialWords, func(word string) bool { return strings.Contains(joined, word) }):
		return confidential
	case among(descriptiveWords) && !among(userColumns):
		return descriptive
	}
	return unrecognized
}
