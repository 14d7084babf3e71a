using AkkaKv.Cli.Tests;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>Compiles the client of the test build with NativeAOT, which hides most members of a value from reflection.</summary>
[Soak("release")]
public sealed class NativeAotTests
{
    private const string Program = """
        using System.Runtime.CompilerServices;
        using System.Text.Json.Serialization;
        using AkkaKv;
        using AkkaKv.Testing;

        Console.WriteLine($"dynamic code: {RuntimeFeature.IsDynamicCodeSupported}");
        await using var kv = new InMemoryAkkaKv(new AkkaKvOptions { Serializer = AkkaKvSerializer.Json(ShopJson.Default.Options) });

        await kv.PutAsync("cart", new Cart { Items = { "apple" } });
        Console.WriteLine($"items: {string.Join(',', (await kv.GetValueAsync<Cart>("cart")).Items)}");

        await kv.PutAsync("payment", new Payment { Amount = 1 });
        try
        {
            await kv.PutAsync<Payment>("payment", new Card { Amount = 2, Last4 = "1234" });
        }
        catch (NotSupportedException)
        {
            Console.WriteLine("derived type rejected");
        }

        Console.WriteLine($"amount: {(await kv.GetValueAsync<Payment>("payment")).Amount}");

        class Cart { public List<string> Items { get; } = new(); }
        class Payment { public int Amount { get; set; } }
        class Card : Payment { public string Last4 { get; set; } }

        [JsonSerializable(typeof(Cart))]
        [JsonSerializable(typeof(Payment))]
        partial class ShopJson : JsonSerializerContext;
        """;

    [ProgramFact("gcc")]
    public async Task Native_program_should_restore_a_get_only_collection_and_reject_an_unlisted_derived_type()
    {
        using var folder = new TemporaryFolder();
        string[] libraries = ["AkkaKv.Testing", "AkkaKv.Client", "AkkaKv.Core", "Google.Protobuf", "System.IO.Hashing"];
        await File.WriteAllTextAsync(folder["Program.cs"], Program);
        await File.WriteAllTextAsync(folder["App.csproj"], $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <InvariantGlobalization>true</InvariantGlobalization>
                <PublishAot>true</PublishAot>
              </PropertyGroup>
              <ItemGroup>
                <!-- Provides the client's Microsoft.Extensions dependencies. -->
                <FrameworkReference Include="Microsoft.AspNetCore.App" />
                <Reference Include="{string.Join(';', libraries.Select(name => Path.Combine(AppContext.BaseDirectory, $"{name}.dll")))}" />
              </ItemGroup>
            </Project>
            """);

        await Command.RunAsync(folder.Path, "dotnet", "publish", "-o", "native", "--disable-build-servers");

        Assert.Equal(
            "dynamic code: False\nitems: apple\nderived type rejected\namount: 1\n",
            await Command.RunAsync(folder.Path, folder["native/App"]));
    }
}
