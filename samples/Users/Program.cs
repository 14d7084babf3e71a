using System.Text.Json.Serialization;
using AkkaKv;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddAkkaKvClient("kv", kv => kv.Serializer = AkkaKvSerializer.Json(UserJson.Default.Options));
var app = builder.Build();
app.MapGet("/users/{id}", async (string id, IAkkaKvClient kv, CancellationToken stop) =>
{
    try
    {
        return await kv.GetValueAsync<User>($"user/{id}", stop) is { } user ? Results.Ok(user) : Results.NotFound();
    }
    catch (AkkaKvSiblingsException e)
    {
        // The user was changed on both sides of a partition. The caller merges the versions, and puts the result.
        return Results.Conflict(e.Siblings);
    }
});
app.MapPut("/users/{id}", async (string id, User user, IAkkaKvClient kv, CancellationToken stop) =>
    Results.Ok((await kv.PutAsync($"user/{id}", user, stop)).ETag));
app.MapHealthChecks("/health");
app.Run();

record User(string Name, string City);

[JsonSerializable(typeof(User))]
partial class UserJson : JsonSerializerContext;
