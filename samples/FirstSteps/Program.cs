using AkkaKv;

await using var kv = AkkaKvCluster.Connect(args is [var address] ? address : "http://127.0.0.1:8081");
await kv.PutAsync("name", "john");
Console.WriteLine(await kv.GetValueAsync<string>("name"));
