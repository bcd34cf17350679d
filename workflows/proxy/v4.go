package proxy

import (
	"strings"

	"example.com/fairlead/temporal/wire"
)

// wordingV4 holds the messages of plan version 4. Do not edit them: that version compares message text to decide
// whether to write the status, so different text could break the replay of its histories.
var wordingV4 = map[messageID]string{
	msgWrongCluster:     "this object was managed in cluster %[1]s, this is %[2]s; if that one is no more, fairlead worker --cluster-id=%[1]s takes its proxies over",
	msgDeleting:         "deleting %s",
	msgProviderMissing:  "%s cannot be deleted: the providers file does not have %s; put it back, or abandon the instance by annotation " + wire.AnnotationSkipCleanup,
	msgPaused:           "paused by annotation " + wire.AnnotationPaused,
	msgExternal:         "%s goes: the proxy is External now",
	msgPlacementChanged: "%s at %s goes: the proxy lives elsewhere now",
	msgSpecChanged:      "the spec or a Secret changed",
	msgDeletingOld:      "the former instance is being deleted",
	msgCreateInFlight:   "an attempt to create it may still run until %s UTC",
	msgStillExists:      "the instance is still there: %s",
	msgCreating:         "creating %s at %s",
	msgStopped:          "the instance stopped: %s",
	msgVanished:         "the instance vanished",
	msgChecking:         "looking at %s",
	msgAbandoning:       "abandoning by annotation " + wire.AnnotationSkipCleanup,
	msgCreationBudget:   "%s instances were lost within an hour; the next is made at %s UTC, or at once after an edit or a new value of annotation " + wire.AnnotationReplace,
	msgMaxAge:           "older than replacement.maxAge",
	msgRequested:        "asked for by annotation " + wire.AnnotationReplace,
	msgBanReports:       "banned: %s reports within %s",
	msgBanned:           "%s was %s",
	msgBannedAgain:      "the provider gave %s again, %s",
	msgSameAddress:      "the provider gives the same address again: %s, %s; it was replaced %s times, a new value of annotation " + wire.AnnotationReplace + " tries again",
	msgExternalBanned:   "%s was %s, at %s UTC; only who runs it can give it another address",
	msgNoWorker:         "no worker serves provider %s: is it in the providers file?",
	msgTimeout:          "%s of %s at %s did not answer in time",
}

// publishedCauseV4 recovers the cause of a replacement from the message of the Proxy's Provisioned condition. Only
// plan version 4 uses it.
func (s *State) publishedCauseV4() cause {
	c := condition(s.Stored.Conditions, wire.ConditionProvisioned)
	if c == nil || c.Reason != wire.ReasonReplacing && c.Reason != wire.ReasonBanned {
		return cause{msg: s.message(msgDeletingOld)}
	}
	text, _, _ := strings.Cut(c.Message, "; ")
	return cause{msg: verbatim(text), banned: c.Reason == wire.ReasonBanned}
}
