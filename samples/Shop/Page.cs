using System.Net;

namespace Shop;

/// <summary>The shop's only page.</summary>
internal static class Page
{
    public static string[] Items { get; } = ["apple", "pear", "plum"];

    public static string Of(string? user, Cart cart, Sales sales) => $"""
        <!doctype html>
        <meta charset="utf-8">
        <title>Shop</title>
        <h1>Shop</h1>
        {AccountOf(user)}
        {string.Concat(Items.Select(item => $"<form method=post action='/cart/{item}'><button>Add {item}</button></form>\n"))}
        <h2>Cart</h2>
        <p>{(cart.Items.IsEmpty ? "Your cart is empty." : WebUtility.HtmlEncode(string.Join(", ", cart.Items)))}</p>
        <form method=post action="/order"><button>Order</button></form>
        <h2>Bestsellers</h2>
        <ol>{string.Concat(sales.Counts.OrderByDescending(sold => sold.Value)
            .Select(sold => $"<li>{WebUtility.HtmlEncode(sold.Key)}: {sold.Value}</li>"))}</ol>
        """;

    private static string AccountOf(string? user) => user is null
        ? "<form method=post action='/sign-in'><label>Name <input name=user required></label> <button>Sign in</button></form>"
        : $"<form method=post action='/sign-out'>Signed in as {WebUtility.HtmlEncode(user)}. "
            + "<button>Sign out of all devices</button></form>";
}
