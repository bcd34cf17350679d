// Package ec2 runs proxies as Amazon EC2 instances. It uses the AWS SDK only for credentials and signatures, and
// sends its own Query API requests, because the SDK's EC2 client would add about 25 MB to the binary.
//
// Start at Builder in ec2.go, and then read Create in create.go. client.go sends the requests, errors.go classifies
// their failures, and group.go manages the security groups that instances share.
package ec2
