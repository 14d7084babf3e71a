using System.Net;
using System.Text;
using AkkaKv.Protocol;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

[Collection(SharedCluster.Name)]
public sealed class SalvageEndpointsTests(SharedCluster shared)
{
    private const string Merge = "/cluster/salvage:merge";

    private KvHttp Http => shared.Http;

    [Fact]
    public async Task Merge_should_keep_a_concurrent_write_and_never_undo_a_later_one()
    {
        await Http.PutAsync("/kv/salvage-cart?w=all", "pear");
        var body = BodyOf("salvage-cart", force: true);

        Assert.Equal(HttpStatusCode.OK, (await Http.PostAsync(Merge, body)).Status);
        Assert.True((await Http.GetAsync("/cluster/explain?key=salvage-cart")).Json.GetProperty("ownersAgree").GetBoolean());
        var read = await Http.GetAsync("/kv/salvage-cart");
        var values = read.Json.GetProperty("siblings").EnumerateArray().Select(sibling => sibling.GetProperty("value").ToString());
        Assert.Equal(["pear", "plum"], values.Order(StringComparer.Ordinal));

        await Http.DeleteAsync("/kv/salvage-cart?w=all", ("X-AkkaKv-Context", read.Context));
        Assert.Equal(SalvageResponse.Current, (await Http.PostAsync(Merge, body)).Json.GetProperty("state").GetString());
        Assert.Equal(HttpStatusCode.NotFound, (await Http.GetAsync("/kv/salvage-cart?r=all")).Status);
    }

    [Fact]
    public async Task Key_that_may_have_been_purged_should_not_return_without_force()
    {
        var comparison = await Http.PostAsync("/cluster/salvage:compare", BodyOf("salvage-absent", force: true));
        var merge = await Http.PostAsync(Merge, BodyOf("salvage-absent", force: false));

        Assert.Equal(SalvageResponse.Uncertain, comparison.Json.GetProperty("state").GetString());
        Assert.Contains("--absent", merge.Message, StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.NotFound, (await Http.GetAsync("/kv/salvage-absent?r=all")).Status);
    }

    [Fact]
    public async Task Invalid_reserved_and_foreign_records_should_be_rejected()
    {
        string[] bodies =
        [
            "{}", """{"key64":"YQ==","record64":"YQ=="}""", """{"key64":null,"record64":null}""", BodyOf("", force: true),
            BodyOf("\0akkakv/restore", force: true), BodyOf("salvage-foreign", force: true, new ReplicaId(7)),
        ];

        foreach (var body in bodies) Assert.Equal(HttpStatusCode.BadRequest, (await Http.PostAsync(Merge, body)).Status);
    }

    /// <summary>A request with the value "plum". Its default writer is one that every ring knows.</summary>
    internal static string BodyOf(string key, bool force, ReplicaId? writer = null)
    {
        var version = new Sibling
        {
            Dot = new Dot(new VersionActor(writer ?? VersionActor.Restore, 1), 1),
            WriteId = new WriteId(Guid.Empty, 1),
            Timestamp = HybridTimestamp.Of(1),
            Value = "plum"u8.ToArray(),
        };
        return Encoding.UTF8.GetString(ApiJson.Serialize(new SalvageBody
        {
            Key64 = Convert.ToBase64String(Encoding.UTF8.GetBytes(key)),
            Record64 = Convert.ToBase64String(RecordCodec.Encode(Record.Write(null, VersionVector.Empty, version))),
            Force = force,
        }));
    }
}
