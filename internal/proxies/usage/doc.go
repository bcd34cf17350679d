// Package usage holds daily usage totals by pool, client and site, and stores them in the lease store. Only the
// API's leader has a Ledger.
//
// The totals are in the lease store, so they survive restarts and failovers, and backups include them. The API stores
// each report before it acknowledges it, and gateways retry while the API is down. A report that was stored just as
// the API died can count twice. A gateway that is killed loses what it has not yet reported.
//
// The prober passes its totals to the API through the ConfigMap fairlead-probe-usage in the system namespace, which
// holds three days. A worker that is killed loses up to 10 seconds of them. After a restore into a new cluster, that
// day's probes count as the larger of the restored and the new total.
//
// A day holds at most 2,000 combinations of pool, client and site. In a broader crawl, the smaller ones are added to
// the site (other). The totals of pools and clients remain exact. A site with more than 0.1 % of a day's bytes is
// retained, and at most that share of the day's bytes is missing from its row.
package usage
