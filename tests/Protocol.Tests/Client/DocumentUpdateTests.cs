using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using AkkaKv.Testing;

namespace AkkaKv.Protocol.Tests;

/// <summary>The documents here have <c>'</c> in place of <c>"</c>.</summary>
public sealed partial class DocumentUpdateTests
{
    private const string Tea = "{'sku':'tea','count':1,'wrap':'red'}";
    private const string Milk = "{'sku':'milk','count':2,'cold':true}";
    private const string Lines = $"[{Tea},{Milk}]";

    [Fact]
    public async Task Update_should_keep_unknown_members_and_names_at_any_depth()
    {
        const string stored = $"{{'customerId':'c1','status':'open','giftNote':'é','ship_to':{{'city':'Oslo','zip':1e2}},'lines':{Lines}}}";
        var expected = stored.Replace("open", "paid", StringComparison.Ordinal).Replace("Oslo", "Rome", StringComparison.Ordinal)
            .Replace("'count':2", "'count':3", StringComparison.Ordinal);

        foreach (var serializer in new[] { AkkaKvSerializer.Default, AkkaKvSerializer.Json(OrderContext.Default.Options) })
        {
            await AssertUpdateAsync<Order>(stored, expected, serializer: serializer, change: order => order with
            {
                Status = "paid",
                ShipTo = new Address("Rome"),
                Lines = [order.Lines![0], order.Lines[1] with { Count = 3 }],
            });
        }
    }

    [Fact]
    public async Task Updated_document_should_stay_in_its_index()
    {
        await using var kv = InMemoryAkkaKv.WithDeclarations(new AkkaKvDeclarations().Index("by-customer", "order/", "$.customerId"));
        await kv.PutAsync("order/1", Json("{'customerId':'c1','status':'open'}"));

        await kv.UpdateAsync<Order>("order/1", order => order! with { Status = "paid" });

        Assert.Equal("paid", (await kv.QueryAsync<Order>("by-customer", "c1").SingleAsync()).Value!.Status);
    }

    [Fact]
    public async Task Unchanged_members_should_keep_their_notation_and_missing_ones_stay_missing()
    {
        const string stored = "{ 'at': '2026-01-02T03:04:05.000Z', 'ratio': 0.1234567890123456789012, 'count': 1 }";
        await AssertUpdateAsync<Reading>(stored, stored, reading => reading);
        await AssertUpdateAsync<Reading>(
            stored, "{'at':'2026-01-02T03:04:05.000Z','ratio':0.1234567890123456789012,'count':2}", reading => reading with { Count = 2 });
    }

    [Theory]
    [InlineData("{'status':'open'}", "{'status':'open','customerId':'c1','lines':[{'sku':'jam','count':1}]}")]
    [InlineData("{'ship_to':null}", "{'ship_to':null,'customer_id':'c1','lines':[{'sku':'jam','count':1}]}")]
    [InlineData("{'Status':'open'}", "{'Status':'open','CustomerId':'c1','Lines':[{'Sku':'jam','Count':1}]}")]
    public Task New_members_should_be_spelled_like_the_stored_ones(string stored, string expected) =>
        AssertUpdateAsync<Order>(stored, expected, order => order with { CustomerId = "c1", Lines = [new Line("jam", 1)] });

    [Fact]
    public async Task Unknown_members_should_follow_their_item()
    {
        const string jam = "{'sku':'jam','count':1}";
        await AssertUpdateAsync<List<Line>>(Lines, $"[{Milk}]", lines => [lines[1]]);
        await AssertUpdateAsync<List<Line>>(Lines, $"[{Milk},{Tea}]", lines => [lines[1], lines[0]]);
        await AssertUpdateAsync<List<Line>>(Lines, $"[{jam},{Tea},{Milk}]", lines => [new("jam", 1), .. lines]);
        await AssertUpdateAsync<List<Line>>(Lines, $"[{Milk},{jam}]", lines => [lines[1], new("jam", 1)]);
        await AssertUpdateAsync<List<Line>>(Lines, $"[{Tea},{jam}]", lines => [lines[0], new("jam", 1)]);
        await AssertUpdateAsync<List<Line>>(
            Lines, "[{'sku':'milk','count':1,'cold':true},{'sku':'tea','count':2,'wrap':'red'}]", _ => [new("milk", 1), new("tea", 2)]);
        await AssertUpdateAsync<Item[]>("[{'id':1,'name':'a','x':1}]", "[{'id':2,'name':'a'}]", _ => [new(2, "a")]);
        await AssertUpdateAsync<Point[]>("[{'x':1,'y':2,'z':3}]", "[{'x':5,'y':6,'z':3}]", _ => [new(5, 6)]);
        await AssertUpdateAsync<Point[]>(
            "[{'x':1,'z':1},{'x':1,'z':2}]", "[{'x':2,'z':1},{'x':1,'z':2}]", points => [points[0] with { X = 2 }, points[1]]);
    }

    [Fact]
    public async Task Unknown_members_should_follow_their_object_to_another_place()
    {
        await AssertUpdateAsync<Cart>(
            $"{{'lines':{Lines},'saved':[]}}", $"{{'lines':[{Milk}],'saved':[{Tea}]}}", cart => cart with { Lines = [cart.Lines[1]], Saved = [cart.Lines[0]] });
        await AssertUpdateAsync<Cart>(
            $"{{'lines':[{Tea}],'x':1}}", "{'lines':[],'x':1,'saved':[{'sku':'tea','count':5,'wrap':'red'}]}",
            cart => cart with { Lines = [], Saved = [cart.Lines[0] with { Count = 5 }] });
        await AssertUpdateAsync<Cart>(
            $"{{'lines':[{Tea}],'next':{Milk}}}", $"{{'lines':[{Milk}],'next':{Tea}}}", cart => cart with { Lines = [cart.Next!], Next = cart.Lines[0] });
        await AssertUpdateAsync<Dictionary<string, Line>>(
            $"{{'a':{Tea},'b':{Milk}}}", $"{{'a':{Milk},'c':{Tea}}}", lines => new() { ["a"] = lines["b"], ["c"] = lines["a"] });
    }

    [Fact]
    public async Task Similar_items_should_be_told_apart_by_identity()
    {
        await AssertUpdateAsync<List<Line>>(
            "[{'sku':'a','count':1,'size':'S'},{'sku':'a','count':2,'size':'XL'}]",
            "[{'sku':'a','count':2,'size':'S'},{'sku':'a','count':3,'size':'XL'}]",
            lines => [.. lines.Select(line => line with { Count = line.Count + 1 })]);
        await AssertUpdateAsync<Order>(
            "{'lines':[{'sku':'a','count':1,'size':'S'},{'sku':'a','count':1,'size':'XL'}]}",
            "{'lines':[{'sku':'a','count':1,'size':'XL'}]}",
            order =>
            {
                order.Lines!.RemoveAt(0);
                return order;
            });
        await AssertUpdateAsync<Person[]>("[{'name':'a','title':'b','x':1}]", "[{'name':'c','title':'d','x':1}]", people =>
        {
            people[0].Name = "c";
            people[0].Title = "d";
            return people;
        });
    }

    [Fact]
    public async Task Item_that_may_be_edited_or_replaced_should_be_rejected_only_if_it_has_unknown_members()
    {
        await AssertUpdateAsync<List<Line>>("[{'sku':'tea','count':1}]", "[{'sku':'jam','count':1}]", _ => [new("jam", 1)]);
        await using var kv = new InMemoryAkkaKv();
        await kv.PutAsync("lines", Json(Lines));

        var error = await Assert.ThrowsAsync<NotSupportedException>(() => kv.UpdateAsync<List<Line>>("lines", lines => [lines![0], new("jam", 2)]));

        Assert.Contains("edited or replaced", error.Message, StringComparison.Ordinal);
        Assert.Equal(Json(Lines), await kv.GetValueAsync<string>("lines"));
    }

    [Fact]
    public Task Items_of_a_sorted_set_should_keep_their_own_unknown_members() => AssertUpdateAsync<ImmutableSortedSet<Line>>(
        Lines, $"[{{'sku':'jam','count':1}},{Milk},{Tea}]", lines => lines.Add(new Line("jam", 1)));

    [Fact]
    public Task Random_edits_should_leave_each_item_its_own_unknown_member() => Seeded.RunAsync(50, async seed =>
    {
        var random = new Random(seed);
        var lines = Enumerable.Range(0, random.Next(1, 8)).Select(index => new Line($"s{index}", random.Next(3))).ToList();
        var edited = lines.Where((_, index) => index == 0 || random.Next(3) > 0)
            .Select(line => random.Next(2) == 0 ? line : line with { Count = random.Next(3) }).OrderBy(_ => random.Next()).ToList();

        await AssertUpdateAsync<List<Line>>(JsonOf(lines), JsonOf(edited), _ => edited);

        static string JsonOf(List<Line> all) =>
            $"[{string.Join(',', all.Select(line => $"{{'sku':'{line.Sku}','count':{line.Count},'of':'{line.Sku}'}}"))}]";
    });

    [Fact]
    public async Task Removals_and_changes_in_place_should_be_stored()
    {
        var omitsNulls = AkkaKvSerializer.Json(new JsonSerializerOptions { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull });
        await AssertUpdateAsync<Order>("{'status':'open','x':1}", "{'x':1}", order => order with { Status = null }, omitsNulls);
        await AssertUpdateAsync<Order>("{'shipTo':{'x':1},'x':1}", "{'shipTo':null,'x':1}", order => order with { ShipTo = null });
        await AssertUpdateAsync<Dictionary<int, int>>("{'01':1,'02':2}", "{'2':2}", numbers => numbers.Skip(1).ToDictionary());
        await AssertUpdateAsync<Dictionary<string, Line>>($"{{'a':{Tea},'A':{Milk}}}", $"{{'A':{Milk}}}", lines =>
        {
            lines.Remove("a");
            return lines;
        });
        await AssertUpdateAsync<JsonObject>("{'a':1, 'b':{'c':1,'d':2}}", "{'a':1,'b':{'d':2}}", json =>
        {
            json["b"]!.AsObject().Remove("c");
            return json;
        });
    }

    [Fact]
    public async Task Derived_type_should_keep_unknown_members_and_lose_those_of_its_former_type()
    {
        const string stored = "{'brand':'blue','$type':'card','x':1}";
        await AssertUpdateAsync<Payment>(stored, "{'brand':'red','$type':'card','x':1}", _ => new Card("red"));
        await AssertUpdateAsync<Payment>(stored, "{'$type':'cash','x':1,'change':2}", _ => new Cash(2));
    }

    [Fact]
    public async Task Members_that_depend_on_each_other_should_read_back_as_the_new_value()
    {
        await AssertUpdateAsync<Person>("{'name':'a','x':1}", "{'name':'b','x':1,'title':'a'}", _ => new() { Name = "b", Title = "a" });
        await AssertUpdateAsync<Person>(
            "{'name':'a','formerName':'a','x':1}", "{'name':'b','x':1,'title':'b'}", _ => new() { Name = "b" });
        await AssertUpdateAsync<Totaled>("{'x':1}", "{'x':1,'Counts':[2],'Total':2}", _ => new([2]));
    }

    [Fact]
    public async Task Update_should_fail_if_an_unknown_member_would_replace_a_removed_one()
    {
        var omitsNulls = AkkaKvSerializer.Json(new JsonSerializerOptions { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull });

        await Assert.ThrowsAsync<NotSupportedException>(
            () => AssertUpdateAsync<Order>("{'Status':'a','status':'b'}", "", order => order with { Status = null }, omitsNulls));
    }

    [Fact]
    public async Task Other_JSON_serializers_should_keep_unknown_members_too()
    {
        foreach (var serializer in new[] { new NewtonsoftSerializer(), AkkaKvSerializer.PlainJson(JsonSerializerOptions.Web) })
            await AssertUpdateAsync<Line>("{'SKU':'a','x':1}", "{'SKU':'b','x':1}", line => line with { Sku = "b" }, serializer);
    }

    [Fact]
    public async Task Update_should_keep_the_content_type_and_the_unknown_members_of_a_hash_or_map()
    {
        const string vendorType = "application/vnd.shop+json";
        await AssertUpdateAsync<string>("a,b", "a,c", _ => "a,c", contentType: "text/csv");
        await AssertUpdateAsync<Point>("{'X':1,'Y':1}", "{'X':2,'Y':1}", point => point with { X = 2 }, contentType: vendorType);
        await AssertUpdateAsync<Order>(
            """{'x':'1','ShipTo':'{\'city\':\'Oslo\',\'x\':2}'}""", """{'x':'1','ShipTo':'{\'city\':\'Rome\',\'x\':2}','Status':'paid'}""",
            order => order with { ShipTo = new Address("Rome"), Status = "paid" }, contentType: HashValue.ContentType);

        await using var kv = InMemoryAkkaKv.WithStrongPrefixes(["map"]);
        await kv.UpdateMapAsync("map", new Dictionary<string, int> { ["x"] = 1, ["z"] = 3 }, remove: []);
        await kv.TransactAsync(tx => tx.UpdateAsync<Point>("map", point => point! with { X = 2 }));
        Assert.Equal(Json("{'x':2,'z':3}"), await kv.GetValueAsync<string>("map"));
    }

    [Fact]
    public async Task Merge_should_keep_the_unknown_members_of_every_sibling()
    {
        await using var kv = new InMemoryAkkaKv();
        await SiblingReadTests.ForkAsync(kv, "k", Json($"{{'lines':[{Tea}],'a':1,'c':{{'d':1}}}}"), Json($"{{'lines':[{Milk}],'c':{{'e':1}}}}"));

        await kv.UpdateAsync<Order>("k", order => order!, (older, newer) => older with { Lines = [.. older.Lines!, .. newer.Lines!] });

        Assert.Equal(Json($"{{'lines':{Lines},'c':{{'e':1,'d':1}},'a':1}}"), await kv.GetValueAsync<string>("k"));
    }

    [Fact]
    public async Task Siblings_that_differ_in_an_unknown_member_should_remain_unless_the_merge_chooses_one()
    {
        await using var kv = new InMemoryAkkaKv();
        await SiblingReadTests.ForkAsync(kv, "k", Json("{'x':1,'z':1}"), Json("{'x':2,'z':2}"));

        var error = await Assert.ThrowsAsync<AkkaKvSiblingsException>(
            () => kv.UpdateAsync<Point>("k", point => point!, (older, newer) => new(older.X + newer.X, 0)));
        Assert.Contains("'z'", error.Message, StringComparison.Ordinal);

        await kv.UpdateAsync<Point>("k", point => point! with { X = 3 }, (older, _) => older);
        Assert.Equal(Json("{'x':3,'z':1}"), await kv.GetValueAsync<string>("k"));
    }

    private static string Json(string text) => text.Replace('\'', '"');

    /// <summary>Runs the update alone, and in a transaction.</summary>
    private static async Task AssertUpdateAsync<T>(
        string stored, string expected, Func<T, T> change, AkkaKvSerializer? serializer = null, string contentType = "application/json")
    {
        var options = new AkkaKvOptions { Serializer = serializer ?? AkkaKvSerializer.Default };
        await using var kv = InMemoryAkkaKv.WithStrongPrefixes(["strong"], options);
        string[] keys = ["ordinary", "strong"];
        foreach (var key in keys) await kv.SendAsync(new Put(key, Json(stored)) { ContentType = contentType });

        await kv.UpdateAsync<T>("ordinary", value => change(value!));
        await kv.TransactAsync(tx => tx.UpdateAsync<T>("strong", value => change(value!)));

        foreach (var key in keys)
        {
            var version = Assert.Single(Assert.IsType<Found>(await kv.SendAsync(new Get(key))).Versions);
            Assert.Equal(Json(expected), Encoding.UTF8.GetString(version.Value.Span));
            Assert.Equal(contentType, version.ContentType);
        }
    }

    private sealed record Order(string? CustomerId, string? Status, Address? ShipTo, List<Line>? Lines);

    private sealed record Cart(List<Line> Lines, List<Line>? Saved, Line? Next);

    private sealed record Address(string City);

    private sealed record Line(string Sku, int Count) : IComparable<Line>
    {
        public int CompareTo(Line? other) => string.CompareOrdinal(Sku, other?.Sku);
    }

    private sealed record Item(int Id, string Name);

    private sealed record Point(int X, int Y);

    private sealed record Reading(DateTimeOffset At, double Ratio, int Count, int Priority);

    private sealed record Totaled(int[] Counts)
    {
        public int Total => Counts.Sum();
    }

    private sealed class Person
    {
        public string? Name { get; set; }

        public string? Title { get => field ?? Name; set; }

        public string FormerName { set => Name = value; }
    }

    [JsonDerivedType(typeof(Card), "card")]
    [JsonDerivedType(typeof(Cash), "cash")]
    private abstract record Payment;

    private sealed record Card(string Brand) : Payment;

    private sealed record Cash(int Change) : Payment;

    private sealed class NewtonsoftSerializer : AkkaKvSerializer
    {
        public override string ContentType => "application/json";

        public override void Serialize<T>(IBufferWriter<byte> target, T value) =>
            target.Write(Encoding.UTF8.GetBytes(Newtonsoft.Json.JsonConvert.SerializeObject(value)));

        public override T Deserialize<T>(ReadOnlySpan<byte> source) =>
            Newtonsoft.Json.JsonConvert.DeserializeObject<T>(Encoding.UTF8.GetString(source))!;
    }

    [JsonSerializable(typeof(Order))]
    private sealed partial class OrderContext : JsonSerializerContext;
}
