using System.Text.RegularExpressions;
using Microsoft.Playwright;

namespace Etcd.Browser.Tests.Pages;

/// <summary>The parts of a page as a person knows them.</summary>
internal static class PageLocators
{
    extension(IPage page)
    {
        /// <summary>A row of the tree.</summary>
        public ILocator Row(string name) => page.GetByRole(AriaRole.Treeitem).Filter(new() { Has = page.GetByText(name, new() { Exact = true }) });

        public ILocator Value => page.GetByRole(AriaRole.Textbox, new() { Name = "Value", Exact = true });

        public ILocator OpenDialog => page.Locator("fluent-dialog-body");

        public ILocator Slider => page.GetByRole(AriaRole.Slider);

        // The components tell browsers their role, and Playwright only if they have a title.
        public ILocator Button(string name) =>
            page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true }).Or(page.Locator("fluent-button").Filter(new() { HasTextRegex = new Regex($"^\\s*{Regex.Escape(name)}\\s*$") }));

        /// <summary>What came of the last write.</summary>
        public ILocator Status => page.Locator("span[role=status]");

        public async Task SignInAsync(string user, string password)
        {
            await page.GetByLabel("User").FillAsync(user);
            await page.GetByLabel("Password").FillAsync(password);
            await page.Button("Sign in").ClickAsync();
        }
    }
}
