namespace AkkaKv.Node;

/// <summary>Documents the routes for users and access control.</summary>
internal static class AccessOperations
{
    private static readonly ApiParameter Name = new ApiParameter("name", "The user's name.").AsRequired();
    private static readonly ApiParameter Right = new("right", "read, write or admin.");
    private static readonly ApiParameter Prefix = new ApiParameter("prefix", "The key prefix; empty for all keys.").AsRequired();

    public static IEnumerable<ApiOperation> All =>
    [
        new("GET /whoami", "whoAmI", "Get the caller's identity and rights", [], ApiResult.Ok<IdentityResponse>("The caller.")),
        new("GET /cluster/users", "users", "List the users and their grants", [], ApiResult.Ok<UsersResponse>("The users.")),
        Change("users:add", "addUser", "Add a user without rights", Name) with { Body = ApiContent.Json<PasswordBody>() },
        Change("users:password", "setPassword", "Change a user's password", Name) with { Body = ApiContent.Json<PasswordBody>() },
        Change("users:remove", "removeUser", "Remove a user", Name),
        Change("users:grant", "grant", "Set a user's right to a prefix", Name, Right.AsRequired(), Prefix),
        Change("users:revoke", "revoke", "Remove a user's grant for a prefix", Name, Right, Prefix),
        new("GET /cluster/access", "access", "Get the access mode and the node's count of anonymous requests", [],
            ApiResult.Ok<AccessResponse>("The mode and the count.")),
        Change("access:mode", "setAccessMode", "Set the mode", new ApiParameter("mode", "off, permissive or enforced.").AsRequired()),
    ];

    private static ApiOperation Change(string route, string id, string summary, params ApiParameter[] parameters) => new(
        $"POST /cluster/{route}", id, summary, parameters,
        ApiResult.Ok<UsersResponse>("The change is committed."),
        ApiResult.Error(400, "A parameter or the password is invalid."),
        ApiResult.Error(409, "The change is not possible, or no majority accepted it in time."));
}
