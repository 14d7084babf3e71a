using System.Globalization;
using System.Reflection;
using AkkaKv.Testing;
using Microsoft.Data.Sqlite;

namespace AkkaKv.Cluster.Tests;

/// <summary>Runs the programs in <c>samples/</c> as a user would, against a three-node cluster.</summary>
[Soak("tools")]
public sealed class SampleTests(SampleTests.Nodes nodes) : IClassFixture<SampleTests.Nodes>
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    private string Connection => $"--ConnectionStrings:kv={nodes.Address}";

    [Theory]
    [InlineData("FirstSteps", "john")]
    [InlineData("MergingCart", "Ordered 3 x apple, 2 x pear.", "0 items remain.")]
    [InlineData("BulkLoad", "3 users stored", "user/ada: User { Name = Ada, City = London }", "user/alan:", "user/grace:")]
    [InlineData("Stock", "Reserved stock for 3 of 5 orders")]
    [InlineData("Lock", "Charged with token ")]
    public async Task Program_should_print_what_it_promises(string sample, params string[] lines)
    {
        var said = await Command.RunAsync(Command.Repository, "dotnet", ProgramOf(sample), nodes.Address);
        Assert.All(lines, line => Assert.Contains(line, said, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Session_should_count_the_visits_of_one_browser()
    {
        await using var site = await Site.StartAsync("Visits", Connection);
        Assert.Equal("Visit 1", await site.Browser.GetStringAsync(""));
        Assert.Equal("Visit 2", await site.Browser.GetStringAsync(""));
    }

    [Fact]
    public async Task Users_should_be_stored_and_read_as_json()
    {
        await using var site = await Site.StartAsync("Users", Connection);
        (await site.Browser.PutAsJsonAsync("users/7", new { name = "Ada", city = "London" })).EnsureSuccessStatusCode();
        Assert.Contains("London", await site.Browser.GetStringAsync("users/7"), StringComparison.Ordinal);
        Assert.Equal("Healthy", await site.Browser.GetStringAsync("health"));
    }

    [Fact]
    public async Task Actor_should_store_through_the_actor_of_the_client()
    {
        await using var greeter = AkkaKvProcess.StartBuild(ProgramOf("Greeter"), Connection);
        await greeter.WaitForLineAsync("Hello, john", Limit);
    }

    [Fact]
    public async Task Sqlite_copy_should_follow_the_products()
    {
        using var directory = new Node.Tests.TempDirectory();
        await using var kv = nodes.Connect();
        await kv.DeclareAsync(new AkkaKvDeclarations().Feed("product/", TimeSpan.FromHours(1)));
        await kv.PutAsync("product/old", "1");
        await using var copy = AkkaKvProcess.StartBuild(
            ProgramOf("SqliteCopy"), $"--ConnectionStrings:akkakv={nodes.Address}", $"--Database={directory["products.db"]}");
        await Eventually.HoldsAsync(() => CopiedKeys().Contains("product/old"), "the existing product is copied");

        await kv.PutAsync("product/new", "2");
        await kv.DeleteAsync("product/old");

        await Eventually.HoldsAsync(() => CopiedKeys() is var keys && keys.Contains("product/new") && !keys.Contains("product/old"), "the copy is current");

        string[] CopiedKeys()
        {
            using var database = new SqliteConnection($"Data Source={directory["products.db"]};Mode=ReadOnly;Pooling=false");
            try
            {
                database.Open();
                using var query = new SqliteCommand("SELECT group_concat(key) FROM products", database);
                return (query.ExecuteScalar() as string ?? "").Split(',');
            }
            catch (SqliteException)
            {
                // The sample has not created the table yet.
                return [];
            }
        }
    }

    [Fact]
    public async Task Carts_that_are_sharded_over_two_processes_should_keep_every_item()
    {
        var seed = Port();
        await using var first = await Site.StartAsync("ShardedCart", Connection, $"--port={seed}", $"--seed-port={seed}");
        await using var second = await Site.StartAsync("ShardedCart", Connection, $"--port={Port()}", $"--seed-port={seed}");
        Site[] sites = [first, second];
        string[] items = ["apple", "fig", "pear", "plum"];

        for (var cart = 0; cart < 8; cart++)
        {
            var path = $"carts/sharded-{cart}";
            var added = await Task.WhenAll(items.Select((item, index) => sites[index % 2].Browser.PostAsync($"{path}/{item}", null)));
            Assert.All(added, response => response.EnsureSuccessStatusCode());
            foreach (var site in sites) Assert.Equal(items, await site.Browser.GetFromJsonAsync<string[]>(path));
        }

        foreach (var site in sites) await site.WaitForLineAsync("Serving a cart");
    }

    [Fact]
    public async Task Order_should_grow_with_each_start_and_its_events_be_projected_once()
    {
        foreach (var (items, after, sequenceNr) in ((string, int, int)[])[("apple", 0, 1), ("apple, apple", 1, 2)])
        {
            await using (var orders = AkkaKvProcess.StartBuild(ProgramOf("Orders"), Connection, $"--port={Port()}"))
                await orders.WaitForLineAsync($"Order 7: {items}", Limit);
            await using var projection = AkkaKvProcess.StartBuild(ProgramOf("Projection"), Connection);
            await projection.WaitForLineAsync($"Resuming after offset {after}", Limit);
            await projection.WaitForLineAsync("order-7: ItemAdded { Item = apple }", Limit);
            // It stores the offset after it has printed the event.
            await Eventually.HoldsAsync(Limit, async () => await OffsetAsync() == sequenceNr, "the projection has stored its offset");
        }
    }

    [Fact]
    public async Task Tests_with_the_cluster_in_memory_should_pass()
    {
        var said = await Command.RunAsync(Command.Repository, "dotnet", "test", "samples/CartTests", "--no-build", "-c", Configuration());
        Assert.Contains("Passed!", said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Shop_should_run_by_itself_and_keep_orders_and_bestsellers()
    {
        var folder = Directory.CreateTempSubdirectory("akkakv-shop-");
        string[] settings = [$"--data={folder.FullName}", $"--akka-port={Port()}", $"--node-port={Port()}"];
        string order;
        await using (var shop = await Site.StartAsync("Shop", settings))
        {
            Assert.Contains("Your cart is empty", await shop.Browser.GetStringAsync(""), StringComparison.Ordinal);
            foreach (var item in (string[])["apple", "plum"]) (await shop.Browser.PostAsync($"cart/{item}", null)).EnsureSuccessStatusCode();
            Assert.Contains("apple, plum", await shop.Browser.GetStringAsync(""), StringComparison.Ordinal);
            using var placed = await shop.Browser.PostAsync("order", null);
            Assert.EndsWith(": apple, plum", await placed.Content.ReadAsStringAsync(), StringComparison.Ordinal);
            order = placed.RequestMessage!.RequestUri!.PathAndQuery;
            await Eventually.HoldsAsync(
                Limit, async () => (await shop.Browser.GetStringAsync("")).Contains("<li>apple: 1</li><li>plum: 1</li>", StringComparison.Ordinal), "the bestsellers");
            await AssertSignOutAsync(shop.Browser.BaseAddress!);
        }

        await using (var again = await Site.StartAsync("Shop", settings))
        {
            Assert.EndsWith(": apple, plum", await again.Browser.GetStringAsync(order), StringComparison.Ordinal);
            Assert.Contains("<li>apple: 1</li>", await again.Browser.GetStringAsync(""), StringComparison.Ordinal);
        }

        folder.Delete(recursive: true);
    }

    /// <summary>Signing out on one device ends the user's other logins, and nobody else's.</summary>
    private static async Task AssertSignOutAsync(Uri shop)
    {
        using var laptop = await SignInAsync("ann");
        using var phone = await SignInAsync("ann");
        using var other = await SignInAsync("bob");

        (await laptop.PostAsync("sign-out", null)).EnsureSuccessStatusCode();

        Assert.DoesNotContain("Signed in", await laptop.GetStringAsync(""), StringComparison.Ordinal);
        Assert.DoesNotContain("Signed in", await phone.GetStringAsync(""), StringComparison.Ordinal);
        Assert.Contains("Signed in as bob", await other.GetStringAsync(""), StringComparison.Ordinal);

        async Task<HttpClient> SignInAsync(string user)
        {
            var device = new HttpClient { BaseAddress = shop, Timeout = Limit };
            using var form = new FormUrlEncodedContent([KeyValuePair.Create("user", user)]);
            using var page = await device.PostAsync("sign-in", form);
            Assert.Contains($"Signed in as {user}", await page.Content.ReadAsStringAsync(), StringComparison.Ordinal);
            return device;
        }
    }

    private static string ProgramOf(string sample)
    {
        var program = Path.Combine(Command.Repository, "samples", sample, "bin", Configuration(), "net11.0", $"{sample}.dll");
        Assert.True(File.Exists(program), $"The sample {sample} is not built. Run 'dotnet build AkkaKv.sln' first.");
        return program;
    }

    private static string Configuration() => typeof(SampleTests).Assembly.GetCustomAttribute<AssemblyConfigurationAttribute>()!.Configuration;

    private static string Port() => LoopbackPorts.Reserve().ToString(CultureInfo.InvariantCulture);

    private async Task<long> OffsetAsync()
    {
        await using var kv = nodes.Connect();
        return await kv.GetValueAsync<long>("projection/orders") ?? 0;
    }

    /// <summary>A sample that serves pages, and a browser that keeps its cookies.</summary>
    private sealed class Site : IAsyncDisposable
    {
        private readonly ChildProcess _process;

        private Site(ChildProcess process, string address)
        {
            _process = process;
            Browser = new HttpClient { BaseAddress = new Uri(address), Timeout = Limit };
        }

        public HttpClient Browser { get; }

        public static async Task<Site> StartAsync(string sample, params string[] settings)
        {
            var address = $"http://127.0.0.1:{Port()}/";
            var process = AkkaKvProcess.StartBuild(ProgramOf(sample), [$"--urls={address}", .. settings]);
            await process.WaitForLineAsync("Now listening on", Limit);
            return new Site(process, address);
        }

        public Task WaitForLineAsync(string text) => _process.WaitForLineAsync(text, Limit);

        public async ValueTask DisposeAsync()
        {
            Browser.Dispose();
            _process.Terminate();
            await _process.WaitForExitAsync(Limit);
            await _process.DisposeAsync();
        }
    }

    /// <summary>The cluster shared by all sample tests.</summary>
    public sealed class Nodes : IAsyncLifetime
    {
        private ProcessCluster? _cluster;

        internal string Address => _cluster!.HttpOf(0, "").ToString();

        public async Task InitializeAsync()
        {
            _cluster = await ProcessCluster.StartAsync("""akkakv.cluster.consistency.strong = ["lock/", "counter/"]""");

            // The samples use the default timeout, so the nodes must already have compiled the code that serves .NET clients.
            await using var kv = Connect();
            foreach (var key in (string[])["warm-up", "lock/warm-up"])
            {
                await kv.PutAsync(key, "value");
                await kv.GetValueAsync<string>(key);
            }

            // Transactions run other code, on a node that depends on their keys. Concurrent ones also run the code for conflicts.
            for (var round = 0; round < 8; round++)
            {
                var key = $"counter/warm-up/{round}";
                await Task.WhenAll(Enumerable.Range(1, 3).Select(number => kv.TransactAsync(async tx =>
                {
                    tx.Put(key, (await tx.GetValueAsync<int>(key) ?? 0) + 1);
                    tx.Put($"{key}/{number}", number);
                })));
            }
        }

        public async Task DisposeAsync() => await _cluster!.DisposeAsync();

        internal IAkkaKvClient Connect() =>
            AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [Address], Timeout = TimeSpan.FromMinutes(1) });
    }
}
