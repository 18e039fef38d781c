// Creates, changes and deletes ACLs, quotas and users with the requests of the
// Terraform provider Mongey/kafka. Every broker must show each change at once.
//
//	calls BOOTSTRAP ADMINISTRATOR PASSWORD
package main

import (
	"crypto/rand"
	"fmt"
	"os"
	"reflect"

	"github.com/IBM/sarama"
)

const resourceNotFound = sarama.KError(91)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func expect[T any](got, wanted T) {
	if !reflect.DeepEqual(got, wanted) {
		panic(fmt.Sprintf("%+v instead of %+v", got, wanted))
	}
}

type cluster struct {
	admin      sarama.ClusterAdmin
	controller *sarama.Broker
	brokers    []*sarama.Broker
}

// The provider lists all ACLs of a type, and compares each field with its own.
func (c cluster) expectAcls(kind sarama.AclResourceType,
	wanted ...sarama.AclCreation) {
	for _, broker := range c.brokers {
		listed := must(broker.DescribeAcls(&sarama.DescribeAclsRequest{
			Version: 1, AclFilter: sarama.AclFilter{
				ResourceType: kind, Operation: sarama.AclOperationAny,
				PermissionType:            sarama.AclPermissionAny,
				ResourcePatternTypeFilter: sarama.AclPatternAny}}))
		expect(listed.Err, sarama.ErrNoError)
		var got []sarama.AclCreation
		for _, each := range listed.ResourceAcls {
			for _, acl := range each.Acls {
				got = append(got, sarama.AclCreation{Resource: each.Resource, Acl: *acl})
			}
		}
		expect(got, wanted)
	}
}

func (c cluster) checkAcl(acl sarama.AclCreation) {
	// A run that has lost its state creates an existing ACL again.
	for range 2 {
		created := must(c.controller.CreateAcls(&sarama.CreateAclsRequest{
			Version: 1, AclCreations: []*sarama.AclCreation{&acl}}))
		expect(created.AclCreationResponses[0].Err, sarama.ErrNoError)
		c.expectAcls(acl.ResourceType, acl)
	}
	deleted := must(c.controller.DeleteAcls(&sarama.DeleteAclsRequest{
		Version: 1, Filters: []*sarama.AclFilter{{
			ResourceType: acl.ResourceType, ResourceName: &acl.ResourceName,
			ResourcePatternTypeFilter: acl.ResourcePatternType,
			Principal:                 &acl.Principal, Host: &acl.Host,
			Operation: acl.Operation, PermissionType: acl.PermissionType}}}))
	expect(deleted.FilterResponses[0].Err, sarama.ErrNoError)
	expect(len(deleted.FilterResponses[0].MatchingAcls), 1)
	c.expectAcls(acl.ResourceType)
}

func (c cluster) checkAcls(kind sarama.AclResourceType, name string,
	pattern sarama.AclResourcePatternType) {
	resource := sarama.Resource{ResourceType: kind, ResourceName: name,
		ResourcePatternType: pattern}
	for operation := sarama.AclOperationAll; operation <= sarama.AclOperationIdempotentWrite; operation++ {
		c.checkAcl(sarama.AclCreation{Resource: resource, Acl: sarama.Acl{
			Principal: "User:CN=alice,O=Shop", Host: "*", Operation: operation,
			PermissionType: sarama.AclPermissionAllow}})
	}
	// Java writes IPv6 addresses in the long form.
	for _, host := range []string{"192.0.2.1", "::1", "0:0:0:0:0:0:0:1"} {
		c.checkAcl(sarama.AclCreation{Resource: resource, Acl: sarama.Acl{
			Principal: "User:*", Host: host, Operation: sarama.AclOperationAll,
			PermissionType: sarama.AclPermissionDeny}})
	}
}

func (c cluster) checkQuota(kind sarama.QuotaEntityType,
	match sarama.QuotaMatchType, name string) {
	entity := []sarama.QuotaEntityComponent{
		{EntityType: kind, MatchType: match, Name: name}}
	first := map[string]float64{"producer_byte_rate": 4e6,
		"consumer_byte_rate": 5e9, "request_percentage": 33.3}
	for _, values := range []map[string]float64{
		first, {"producer_byte_rate": 1024}, nil} {
		change := sarama.AlterClientQuotasEntry{Entity: entity}
		for key := range first {
			change.Ops = append(change.Ops, sarama.ClientQuotasOp{
				Key: key, Value: values[key], Remove: values[key] == 0})
		}
		altered := must(c.controller.AlterClientQuotas(
			&sarama.AlterClientQuotasRequest{
				Entries: []sarama.AlterClientQuotasEntry{change}}))
		expect(altered.Entries[0].ErrorCode, sarama.ErrNoError)
		for _, broker := range c.brokers {
			got := must(broker.DescribeClientQuotas(
				&sarama.DescribeClientQuotasRequest{
					Strict: true, Components: []sarama.QuotaFilterComponent{
						{EntityType: kind, MatchType: match, Match: name}}}))
			expect(got.ErrorCode, sarama.ErrNoError)
			expect(len(got.Entries), min(len(values), 1))
			for _, entry := range got.Entries {
				expect(entry.Entity, entity)
				expect(entry.Values, values)
			}
		}
	}
}

// Each mechanism of a user is a resource, and must not disturb the other one.
func (c cluster) checkUser(name string) {
	wanted := map[sarama.ScramMechanismType]int32{}
	readBack := func(results []*sarama.AlterUserScramCredentialsResult) {
		expect(results[0].ErrorCode, sarama.ErrNoError)
		for _, broker := range c.brokers {
			users := must(broker.DescribeUserScramCredentials(
				&sarama.DescribeUserScramCredentialsRequest{
					DescribeUsers: []sarama.DescribeUserScramCredentialsRequestUser{
						{Name: name}}})).Results
			expect(len(users), 1)
			expect(users[0].ErrorCode == resourceNotFound, len(wanted) == 0)
			got := map[sarama.ScramMechanismType]int32{}
			for _, each := range users[0].CredentialInfos {
				got[each.Mechanism] = each.Iterations
			}
			expect(got, wanted)
		}
	}
	for _, iterations := range []int32{4096, 8192} {
		for _, mechanism := range []sarama.ScramMechanismType{
			sarama.SCRAM_MECHANISM_SHA_256, sarama.SCRAM_MECHANISM_SHA_512} {
			salt := make([]byte, 64)
			must(rand.Read(salt))
			wanted[mechanism] = iterations
			readBack(must(c.admin.UpsertUserScramCredentials(
				[]sarama.AlterUserScramCredentialsUpsert{{
					Name: name, Mechanism: mechanism, Iterations: iterations,
					Salt: salt, Password: []byte(name)}})))
		}
	}
	connect(name, name)
	for mechanism := range wanted {
		delete(wanted, mechanism)
		readBack(must(c.admin.DeleteUserScramCredentials(
			[]sarama.AlterUserScramCredentialsDelete{
				{Name: name, Mechanism: mechanism}})))
	}
}

func connect(user, password string) sarama.Client {
	settings := sarama.NewConfig()
	settings.Version = sarama.V2_7_0_0
	settings.Net.SASL.Enable = true
	settings.Net.SASL.User, settings.Net.SASL.Password = user, password
	return must(sarama.NewClient(os.Args[1:2], settings))
}

func main() {
	client := connect(os.Args[2], os.Args[3])
	c := cluster{admin: must(sarama.NewClusterAdminFromClient(client)),
		controller: must(client.Controller())}
	for _, broker := range client.Brokers() {
		c.brokers = append(c.brokers, must(client.Broker(broker.ID())))
	}
	c.checkUser("alice")
	fmt.Println("ok: users")
	for _, kind := range []sarama.QuotaEntityType{
		sarama.QuotaEntityUser, sarama.QuotaEntityClientID} {
		c.checkQuota(kind, sarama.QuotaMatchExact, "CN=alice,O=Shop")
		c.checkQuota(kind, sarama.QuotaMatchDefault, "")
	}
	fmt.Println("ok: quotas")
	c.checkAcls(sarama.AclResourceTopic, "orders", sarama.AclPatternLiteral)
	c.checkAcls(sarama.AclResourceGroup, "shop-", sarama.AclPatternPrefixed)
	c.checkAcls(sarama.AclResourceTransactionalID, "*", sarama.AclPatternLiteral)
	c.checkAcls(sarama.AclResourceCluster, "kafka-cluster", sarama.AclPatternLiteral)
	fmt.Println("ok: ACLs")
}
