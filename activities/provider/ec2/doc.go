// Package ec2 runs proxies as Amazon EC2 instances. It uses the AWS SDK only for credentials and signatures, and
// sends its own Query API requests, because the SDK's EC2 client would add about 25 MB to the binary.
//
// Start at Builder in ec2.go, and then read Create in create.go. client.go sends the requests, errors.go classifies
// their failures, and group.go manages the security groups that instances share.
//
// # Behaviour
//
// The fairlead-* tags identify an instance. Remove them from a copy, or the copy is terminated with the original. A
// stopped instance is recreated. The ProviderHealth shows the current default image, and EC2 records the image and
// type of each instance.
//
// Instances with the same port and allowedClients share a security group. It is deleted with the last of them, or else
// by the sweep.
//
// EC2 can hide a new instance for minutes. If the result of a launch was lost and no instance has appeared, Fairlead
// therefore waits about five minutes before it tries another zone or finishes deleting the Proxy. If the worker also
// changes in that time, and Spot capacity returns, onDemandFallback can leave a second instance. It is terminated with
// the first.
//
// The health check makes dry runs, which CloudTrail records as DryRunOperation errors. It tests the permissions to
// change an instance or a group only while one exists. It fails with InvalidCredentials, PermissionDenied,
// InvalidSettings, RateLimited, Timeout or Unreachable. After a fix in AWS, waiting proxies are retried within 10
// minutes.
package ec2
