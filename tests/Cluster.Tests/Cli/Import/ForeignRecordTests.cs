namespace AkkaKv.Cli.Tests;

/// <summary>The inputs are the output of other stores' tools, with shortened numbers.</summary>
public sealed class ForeignRecordTests
{
    private const string Header = """{"header":{"cluster_id":67,"member_id":27,"revision":4,"raft_term":2}""";

    [Fact]
    public async Task Import_should_read_etcdctl_output()
    {
        const string Response = Header + ""","kvs":[{"key":"Y2l0eQ==","create_revision":2,"mod_revision":2,"version":1,"value":"Um9tZQ=="},"""
            + """{"key":"ZW1wdHk=","create_revision":3,"mod_revision":3,"version":1},"""
            + """{"key":"b3Rw","create_revision":4,"mod_revision":4,"version":1,"value":"MTIzNA==","lease":79}],"more":true,"count":3}""";

        var read = await ReadSource.OfAsync(Response + "\n" + Response + "\n" + Header + "}");

        Assert.Equal("city=Rome empty= otp=1234 city=Rome empty= otp=1234", read.Text);
        Assert.Equal(
            [null, null, "etcd dumps omit the expiration times of leases, so the value never expires"],
            read.Records[..3].Select(each => each.Record!.Loss));
    }

    [Theory]
    [InlineData("[\n\t{\n\t\t\"key\": \"shop/port\",\n\t\t\"flags\": 0,\n\t\t\"value\": \"OTA5MA==\"\n\t}\n]")]
    [InlineData("""[{"LockIndex":0,"Key":"shop/port","Flags":0,"Value":"OTA5MA==","CreateIndex":5,"ModifyIndex":5}]""")]
    [InlineData("""{"key":"shop/port","flags":0,"value":"OTA5MA==","namespace":"default"}""")]
    public async Task Import_should_read_a_consul_export(string text) => Assert.Equal("shop/port=9090", (await ReadSource.OfAsync(text)).Text);

    [Fact]
    public async Task Import_should_read_a_redis_dump_with_its_ttls()
    {
        var read = await ReadSource.OfAsync("""
            {"db":0,"key":"otp:17","ttl":60,"type":"string","value":"000000","size":6}
            {"db":0,"key":"name","ttl":-1,"type":"string","value":"Ann","size":3}
            {"db":0,"key":"cart","ttl":-1,"type":"hash","value":{"a":"1"},"size":2}
            """);

        Assert.Equal("""otp:17=000000 name=Ann cart={"a":"1"}""", read.Text);
        Assert.Equal([ReadSource.Now.AddMinutes(1), null, null], read.Rows.Select(row => row.Versions[0].ExpiresAt));
        Assert.Equal("the Redis hash is stored as JSON", read.Records[2].Record!.Remark);
    }
}
